using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// A background task that reports a problem to the operator while less than a tenth of the process's file descriptor limit is left for
/// client connections.
/// </summary>
internal sealed class FileDescriptorMonitor(
    BackgroundTaskContext context, ProblemRegistry problems, FileDescriptorBudget descriptors) : IBackgroundTask
{
    private readonly Throttle _countThrottle = new(TimeSpan.FromSeconds(5));
    private int? _reportedUse;

    public void Tick()
    {
        if (!descriptors.IsLimited) return;
        if (_countThrottle.Allows(context.Now)) descriptors.CountInBackground();

        int? used = descriptors.AvailableForClients < descriptors.Limit / 10 ? descriptors.Used : null;
        if (used == _reportedUse) return;
        _reportedUse = used;
        if (used is null)
        {
            problems.Clear(ProblemKind.DescriptorsNearlyUsed);
            return;
        }

        problems.Set(new(
            ProblemKind.DescriptorsNearlyUsed,
            $"{context.Name} uses {used} of its {descriptors.Limit} file descriptors, "
            + "and will reject new client connections before the descriptors run out.",
            "Close unused client connections, or raise the limit (ulimit -n, or LimitNOFILE for systemd) and restart the member."));
    }
}
