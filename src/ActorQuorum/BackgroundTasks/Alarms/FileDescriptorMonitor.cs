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

    public void Tick()
    {
        if (!descriptors.IsLimited) return;
        if (_countThrottle.Allows(context.Now)) descriptors.CountInBackground();

        var description = descriptors.AvailableForClients < descriptors.Limit / 10
            ? $"{context.Name} uses {descriptors.Used} of its {descriptors.Limit} file descriptors, "
                + "and will reject new client connections before the descriptors run out."
            : null;
        problems.SetOrClear(
            ProblemKind.DescriptorsNearlyUsed, description,
            "Close unused client connections, or raise the limit (ulimit -n, or LimitNOFILE for systemd) and restart the member.");
    }
}
