using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.BackgroundTasks.Upgrades;

/// <summary>
/// The background task that raises the cluster's feature level. The feature level, like etcd's cluster version, is the set of commands and
/// formats that every member understands. The leader raises it through a log entry. See docs/internals/state-machine.md.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>A new cluster, or one with older data, serves nothing until it has reached <see cref="FeatureLevel.Previous"/>. A majority is
/// enough for that, because a member that does not support that level is rejected anyway.</item>
/// <item>A rolling upgrade ends when all members support a higher level. Until then, commands that need it are delayed or rejected.</item>
/// </list>
/// </remarks>
internal sealed class FeatureLevelRollout(
    BackgroundTaskContext context, MemberHealthView health, CommandSet commands, ILogger logger) : IBackgroundTask, IAdmissionCheck
{
    private static readonly Hold s_awaitsFirstRaise = new(QuorumError.NoLeader, null, CanWait: true);

    /// <summary>
    /// A leader of this release raises a low level at once. A leader that takes longer runs the previous release, which reaches its own
    /// highest level only while all members are up.
    /// </summary>
    private static readonly TimeSpan s_firstRaiseTimeout = TimeSpan.FromSeconds(3);

    private readonly HashSet<MemberId> _loggedAsOlder = [];
    private (long Term, int Level) _proposed;
    private int _loggedLevel = FeatureLevel.Initial;
    private long _warnedInTerm;
    private TimeSpan? _waitingSince;

    private int Level => context.State.View.Level;

    /// <summary>Whether the cluster has reached the highest level of this release. If so, nothing is left to do.</summary>
    private bool IsComplete => Level >= commands.SupportedLevel;

    /// <summary>Whether this node follows a leader, and has applied all that the leader has committed.</summary>
    private bool IsCurrentFollower => !context.IsLeading && !context.Core.Leader.IsNone
        && context.State.AppliedTerm == context.Core.Term && context.State.AppliedIndex >= context.Replica.Core.CommitIndex;

    public void Tick()
    {
        if (Level > _loggedLevel) logger.LogInformation("{Node} uses feature level {Level}", context.Name, _loggedLevel = Level);
        var isWaitingForLeader = !IsComplete && Level < commands.PreviousLevel && IsCurrentFollower;
        _waitingSince = isWaitingForLeader ? _waitingSince ?? context.Now : null;
        if (context.Now - _waitingSince > s_firstRaiseTimeout && _warnedInTerm != context.Core.Term) WarnOfLowLevel();
        Raise();
    }

    public void Handle(object message)
    {
        if (message is Elected && !IsComplete) context.WhenApplied(context.Core.LastIndex, Raise);
    }

    /// <summary>
    /// Returns null to admit a request, or a hold (the reason to delay or reject it) for a request that needs a higher feature level.
    /// Checking the applied level is enough, because the entry that raised it is committed, so every member applies that entry before the
    /// request.
    /// </summary>
    public Hold? Admit(Request request)
    {
        // The router rejects the requests of a removed member at once, unless that member still leads.
        if (IsComplete || request.Kind == RequestKind.Change || (context.Replica.IsDetached && !context.IsLeading)) return null;

        // A command that discards lost values (corrupt on every member) cannot wait, because a lost value can block the replay.
        var isCommand = request.Kind == RequestKind.Command;
        if (Level < commands.PreviousLevel && !(isCommand && DiscardValuesCommand.Is(request.Payload.Span))) return s_awaitsFirstRaise;
        var needed = isCommand ? commands.GetLevel(request.Payload) : FeatureLevel.Initial;
        return needed <= Level ? null : CreateHold(needed);
    }

    /// <summary>
    /// Creates the hold for a command that needs a higher level. The command waits unless a member is known to be too old, because the
    /// level may be about to rise.
    /// </summary>
    private Hold CreateHold(int needed)
    {
        // The supported level is null for a member that is not connected, which also counts as lacking.
        MemberId[] lacking = [.. context.MemberIds.Where(member => !(health.GetSupportedLevel(member) >= needed))];
        var advice = lacking.Length > 0
            ? $"run a release that supports it on {string.Join(", ", lacking.Select(context.NameOf))}"
            : "retry when the level has risen";
        return new(
            QuorumError.UpgradeNeeded, $"the request needs feature level {needed}, but the cluster is at level {Level}; {advice}",
            CanWait: lacking.All(member => health.GetSupportedLevel(member) is null));
    }

    private void Raise()
    {
        if (!context.IsCaughtUp || IsComplete) return;
        var level = commands.SupportedLevel;
        foreach (var member in context.MemberIds)
        {
            // A member that cannot be reached may come back with the previous release. An even older one is rejected, and must not keep
            // the others from serving.
            var supported = health.GetSupportedLevel(member);
            if (supported < commands.SupportedLevel && _loggedAsOlder.Add(member)) LogOlder(member, supported.Value);
            level = Math.Min(level, Math.Max(supported ?? 0, commands.PreviousLevel));
        }

        // Propose each level once per term.
        if (level <= Level || (_proposed.Term == context.Core.Term && _proposed.Level >= level)) return;
        _proposed = (context.Core.Term, level);
        context.Propose(FeatureLevel.Encode(level), isRejected => _proposed = isRejected ? default : _proposed, EntryKind.FeatureLevel);
    }

    private void WarnOfLowLevel()
    {
        _warnedInTerm = context.Core.Term;
        logger.LogWarning(
            "{Node} serves no clients, because the cluster is at feature level {Level}, below {Needed}. Upgrade the leader {Leader}, "
            + "or start the members that are down with the leader's release",
            context.Name, Level, commands.PreviousLevel, context.NameOf(context.Core.Leader));
    }

    private void LogOlder(MemberId member, int level) => logger.LogInformation(
        "{Member} supports only feature level {Level}. Upgrade it, so that the cluster can use level {Supported}",
        context.NameOf(member), level, commands.SupportedLevel);
}
