using System.ComponentModel;
using System.Runtime.InteropServices;

namespace ActorQuorum.Benchmarks.Scale;

/// <summary>
/// Reads CPU times from Linux. <c>Process.TotalProcessorTime</c> counts ticks of 10 ms, which is longer than many cases take.
/// </summary>
internal static class CpuClock
{
    private const int UsageOfChildren = -1;

    /// <summary>Returns the CPU time of a running process, including its threads that have ended.</summary>
    public static TimeSpan Read(int processId)
    {
        var time = new long[2];
        if (GetClockId(processId, out var clock) != 0 || GetTime(clock, time) != 0) throw new Win32Exception($"{processId} has ended.");
        return TimeSpan.FromSeconds(time[0]) + TimeSpan.FromTicks(time[1] / TimeSpan.NanosecondsPerTick);
    }

    /// <summary>Returns the CPU time of all child processes that have ended.</summary>
    public static TimeSpan ReadEndedChildren()
    {
        // struct rusage begins with the user time and the system time, each in seconds and microseconds.
        var usage = new long[18];
        if (GetUsage(UsageOfChildren, usage) != 0) throw new Win32Exception("getrusage has failed.");
        return TimeSpan.FromSeconds(usage[0] + usage[2], microseconds: usage[1] + usage[3]);
    }

    [DllImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static extern int GetClockId(int processId, out int clock);

    [DllImport("libc", EntryPoint = "clock_gettime")]
    private static extern int GetTime(int clock, [Out] long[] time);

    [DllImport("libc", EntryPoint = "getrusage")]
    private static extern int GetUsage(int who, [Out] long[] usage);
}
