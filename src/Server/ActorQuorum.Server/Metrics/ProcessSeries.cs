using System.Diagnostics;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Server.Metrics;

/// <summary>Prometheus's standard <c>process_*</c> series. They describe the whole process, even if it runs several nodes.</summary>
internal static class ProcessSeries
{
    // Read once, because Linux derives the start time from the current time, so that it would vary and look like a restart.
    private static readonly Lazy<double> s_startSeconds = new(ReadStartSeconds);

    public static IEnumerable<MetricFamilySnapshot> Measure(FileDescriptorBudget descriptors)
    {
        yield return MetricFamilySnapshot.Counter(
            "process_cpu_seconds", "CPU time of the whole process, in user and kernel mode.",
            [MetricSeriesSnapshot.Of(Environment.CpuUsage.TotalTime.TotalSeconds)]);
        yield return Gauge("process_resident_memory_bytes", "Physical memory of the process.", Environment.WorkingSet);
        yield return Gauge("process_start_time_seconds", "Start time of the process, in seconds since 1970.", s_startSeconds.Value);
        if (!descriptors.IsLimited) yield break;
        yield return Gauge("process_open_fds", "Open file descriptors, except on Windows.", descriptors.Count());
        yield return Gauge("process_max_fds", "The limit for open file descriptors, except on Windows.", descriptors.Limit);
    }

    private static MetricFamilySnapshot Gauge(string name, string description, double value) =>
        new(name, "", description, MetricKind.Gauge, [], [MetricSeriesSnapshot.Of(value)]);

    private static double ReadStartSeconds()
    {
        using var process = Process.GetCurrentProcess();
        return new DateTimeOffset(process.StartTime).ToUnixTimeMilliseconds() / 1000.0;
    }
}
