using System.Diagnostics;

namespace ActorQuorum.Scheduling;

/// <summary>
/// Finds progress inside work items that never end, such as the consumers of a queue, for <see cref="PoolProgress"/>. Linux counts how
/// often each thread has begun to wait, so a higher count shows that the thread's previous blocking call has returned.
/// </summary>
/// <remarks>
/// Most pool threads must show this, so that one polling loop does not hide a deadlock of the others. A thread counts only while it
/// waits, because garbage collections also raise the count of a thread that spins. Its first interval does not count either, because a
/// thread that is injected into a hung pool works briefly.
/// </remarks>
internal sealed class PoolWakeups
{
    private const string PoolThreadName = "Name:\t.NET TP Worker\n";
    private const string WaitingState = "\nState:\tS";
    private const string WaitsField = "\nvoluntary_ctxt_switches:";

    private Dictionary<string, PoolThread> _threads = [];

    /// <summary>Returns the latest timestamp since which most pool threads have completed a blocking call, or zero.</summary>
    public long Sample()
    {
        var now = Stopwatch.GetTimestamp();
        Dictionary<string, PoolThread> threads = [];
        foreach (var (id, status) in ReadStatuses().Where(thread => thread.Status.StartsWith(PoolThreadName, StringComparison.Ordinal)))
        {
            var waits = status.Split(WaitsField)[^1].Split('\n')[0];
            var isKnown = _threads.TryGetValue(id, out var last);
            var hasWoken = last.IsEstablished && waits != last.Waits && status.Contains(WaitingState, StringComparison.Ordinal);
            threads[id] = new(waits, IsEstablished: isKnown, hasWoken ? now : last.WokeAt);
        }

        _threads = threads;
        return threads.Values.Select(thread => thread.WokeAt).OrderDescending().ElementAtOrDefault(threads.Count / 2);
    }

    private static List<(string Id, string Status)> ReadStatuses()
    {
        try
        {
            return OperatingSystem.IsLinux() ? [.. Directory.GetDirectories("/proc/self/task").Select(id => (id, ReadStatus(id)))] : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static string ReadStatus(string directory)
    {
        try
        {
            return File.ReadAllText(Path.Combine(directory, "status"));
        }
        catch (IOException)
        {
            // The thread has ended.
            return "";
        }
    }

    private readonly record struct PoolThread(string Waits, bool IsEstablished, long WokeAt);
}
