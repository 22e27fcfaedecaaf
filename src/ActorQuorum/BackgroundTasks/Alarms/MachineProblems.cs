using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// A background task that warns the operator when the machine is unsuitable for production although the node still works: slow disk
/// flushes, little free disk space, or a low file descriptor limit.
/// </summary>
internal sealed class MachineProblems(
    BackgroundTaskContext context, DiskSpaceAccount? diskSpace, FileDescriptorBudget descriptors, ProblemRegistry problems)
    : IBackgroundTask
{
    private const double MaxFlushP99Ms = 250;
    private const double MaxFlushMedianMs = 50;

    /// <summary>With fewer flushes, a single slow one would decide the 99th percentile.</summary>
    private const int MinFlushesForP99 = 100;

    private const int MinFlushesForMedian = 5;
    private const long MinFreeBytes = 512L << 20;
    private const long MinOpenFiles = 1024;

    private readonly Throttle _checkThrottle = new(TimeSpan.FromSeconds(1));

    public static NodeProblem? CheckFlushes(string member, long count, double medianMs, double p99Ms) =>
        (count >= MinFlushesForP99 && p99Ms > MaxFlushP99Ms) || (count >= MinFlushesForMedian && medianMs > MaxFlushMedianMs)
            ? new(
                ProblemKind.SlowFlushes, FormattableString.Invariant($"A flush takes {medianMs:0.#} ms (p99 {p99Ms:0.#} ms) on {member}."),
                "Give the data directory a faster disk, or a dedicated disk.")
            : null;

    public static NodeProblem? CheckFreeSpace(string member, long? freeBytes) => freeBytes < MinFreeBytes
        ? new(ProblemKind.SmallDisk, $"The disk of {member} has only {freeBytes >> 20} MiB left.", "Free some space, or enlarge the disk.")
        : null;

    public static NodeProblem? CheckDescriptors(string member, long? limit) => limit < MinOpenFiles
        ? new(
            ProblemKind.FewDescriptors, $"{member} can open only {limit} files and connections.",
            "Raise its limit (ulimit -n, or LimitNOFILE for systemd), and restart the member.")
        : null;

    public void Tick()
    {
        if (!_checkThrottle.Allows(context.Now)) return;
        var flushes = context.Replica.RecentFlushes;
        var medianMs = 1000 * (DurationBuckets.Quantile(flushes, 0.5) ?? 0);
        var p99Ms = 1000 * (DurationBuckets.Quantile(flushes, 0.99) ?? 0);
        problems.SetOrClear(ProblemKind.SlowFlushes, CheckFlushes(context.Name, flushes.Sum(), medianMs, p99Ms));

        // Skip the size checks in a simulation (which does not use the process's descriptor budget), because its machines are a thousand
        // times smaller than real ones.
        if (descriptors != FileDescriptorBudget.Process) return;
        var isNearlyFull = problems.Find(ProblemKind.DiskNearlyFull) is not null;
        problems.SetOrClear(ProblemKind.SmallDisk, isNearlyFull ? null : CheckFreeSpace(context.Name, diskSpace?.FreeBytes));
        problems.SetOrClear(ProblemKind.FewDescriptors, CheckDescriptors(context.Name, descriptors.Limit));
    }
}
