using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// A background task that reports a problem to the operator when another member's clock is skewed, or when a rolling upgrade is unfinished.
/// Each member's version and clock time are piggybacked on its periodic <see cref="DiskLimit"/> message.
/// </summary>
internal sealed class ClockAndVersionMonitor(
    BackgroundTaskContext context, MemberHealthView health, ProblemRegistry problems) : IBackgroundTask
{
    public const string ClockRemedy =
        "Synchronize the clocks, for example with NTP. Certificates and log timestamps depend on them, but the data does not.";

    public static readonly TimeSpan MaxClockDifference = TimeSpan.FromSeconds(1);

    /// <summary>The feature level (like etcd's cluster version) should rise within this time once all members support it.</summary>
    private static readonly TimeSpan s_levelRiseTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly Dictionary<MemberId, (string Version, long AheadMs)> _reports = [];
    private TimeSpan _lastLeaderlessAt = context.Now;
    private TimeSpan _nextCheck;

    public void Handle(object message)
    {
        if (message is PeerLost(var peer)) _reports.Remove(peer);

        // Network delay can make the sender's clock seem behind, but never ahead, so only a clock that is ahead is reported, by the member
        // that is behind.
        if (message is FromPeer(var from, DiskLimit report))
            _reports[from] = (report.Version, report.ClockMs - context.Clock.GetUtcNow().ToUnixTimeMilliseconds());
    }

    public void Tick()
    {
        if (context.Core.Leader.IsNone || context.Replica.Starting is not null) _lastLeaderlessAt = context.Now;
        if (context.Now < _nextCheck && problems.Find(ProblemKind.UpgradeUnfinished) is null) return;
        _nextCheck = context.Now + s_period;
        problems.SetOrClear(ProblemKind.ClocksDiffer, DescribeClockSkew(), ClockRemedy);
        if (context.Replica.Members.FirstOrDefault(member => health.IsOutdated(member.Id)) is { } outdated)
        {
            problems.Set(new(
                ProblemKind.UpgradeUnfinished, $"{outdated.Name} runs a release that is too old to run beside {context.Name}.",
                "Stop all members, and start them all with the newer release (docs/operate/upgrade.md)."));
            return;
        }

        problems.SetOrClear(
            ProblemKind.UpgradeUnfinished, DescribeUnfinishedUpgrade(),
            "Finish the upgrade (docs/operate/upgrade.md). The feature level rises when all members run the new release.");
    }

    private string? DescribeClockSkew()
    {
        foreach (var (member, (_, aheadMs)) in _reports)
        {
            if (aheadMs <= MaxClockDifference.TotalMilliseconds) continue;
            return $"The clock of {context.NameOf(member)} is at least {aheadMs / 1000} s ahead of the clock of {context.Name}.";
        }

        return null;
    }

    private string? DescribeUnfinishedUpgrade()
    {
        var level = context.State.View.Level;
        var supported = health.GetSupportedLevel(context.Self);
        foreach (var member in context.Replica.Members)
        {
            var memberLevel = health.GetSupportedLevel(member.Id);
            if (memberLevel < level)
                return $"{member.Name} runs a release that is too old for this cluster, which is at feature level {level}.";
            var version = _reports.TryGetValue(member.Id, out var report) ? report.Version : ProductVersion.Text;

            // The member may not have reported its version yet, but a lower feature level already shows that the release differs.
            if (memberLevel < supported) version = "an earlier release";
            if (version != ProductVersion.Text)
                return $"The versions differ: {ProductVersion.Text} on {context.Name}, "
                    + $"and {PeerMessageValidator.Sanitize(version)} on {member.Name}.";
        }

        return level < supported && context.Now - _lastLeaderlessAt > s_levelRiseTimeout
            ? $"The cluster is still at feature level {level}."
            : null;
    }
}
