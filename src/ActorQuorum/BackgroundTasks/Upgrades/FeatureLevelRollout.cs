using ActorQuorum.Commands;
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
/// The background task that raises the cluster's feature level after a rolling upgrade. The feature level, like etcd's cluster version, is
/// the set of commands and formats that every member understands. The leader raises it through a log entry once all members support a
/// higher level, and until then commands that need that level are delayed or rejected. See docs/internals/state-machine.md.
/// </summary>
internal sealed class FeatureLevelRollout(BackgroundTaskContext context) : IBackgroundTask
{
    private readonly Replica _replica = context.Replica;
    private readonly CommandSet _commands = context.Replica.Store.Commands;
    private readonly HashSet<MemberId> _loggedAsOlder = [];
    private (long Term, int Level) _proposed;
    private int _loggedLevel = FeatureLevel.Initial;

    private int Level => context.State.View.Level;

    /// <summary>Whether the cluster has reached the highest level of this release. If so, nothing is left to do.</summary>
    private bool IsComplete => Level >= _commands.SupportedLevel;

    public void Tick()
    {
        if (Level > _loggedLevel) _replica.Logger.LogInformation("{Node} uses feature level {Level}", _replica.Name, _loggedLevel = Level);
        Raise();
    }

    public void Handle(object message)
    {
        if (message is Elected) Raise();
    }

    /// <summary>
    /// Returns null to admit a request, or a hold (the reason to delay or reject it) for a command that needs a higher feature level.
    /// Checking the applied level is enough, because the entry that raised it is committed, so every member applies that entry before the
    /// command.
    /// </summary>
    public Hold? Admit(Request request)
    {
        if (IsComplete || request.Kind != RequestKind.Command || _replica.View.IsDetached) return null;
        var needed = _commands.GetLevel(request.Payload);

        // A command that discards lost values (corrupt on every member) cannot wait for the level to be applied, because a lost value
        // blocks the state machine until that very command arrives. Admit it as soon as all members support its level and the leader has
        // proposed the level entry. A follower just forwards it.
        var isLevelEntryProposed = !context.IsLeading || (_proposed.Term == context.Core.Term && _proposed.Level >= needed);
        if (DiscardValuesCommand.Is(request.Payload.Span) && isLevelEntryProposed
            && context.MemberIds.All(id => _replica.GetSupportedLevel(id) >= needed))
            return null;
        if (needed <= Level) return null;

        // The second byte of an encoded command is its kind.
        return Command.IsForJournal((CommandKind)request.Payload.Span[1]) ? HoldAppend(needed) : CreateHold(needed);
    }

    /// <summary>Delays or rejects an Akka.Persistence append command that needs a higher level.</summary>
    /// <remarks>
    /// After a rejection, the journal writes the events with a plain transaction instead, so the append is rejected at once if a member is
    /// too old or down. But that fallback is not safe just after a restore, where it could reuse event offsets that readers saw before the
    /// restore. A node whose level may be stale therefore does not reject: a follower forwards the append to a leader that supports it, and
    /// a new leader waits until it has applied its log.
    /// </remarks>
    private Hold? HoldAppend(int needed)
    {
        var hold = CreateHold(needed);
        if (!hold.CanWait) return hold;
        if (!context.IsLeading && _replica.GetSupportedLevel(context.Core.Leader) >= needed) return null;
        return context.IsCaughtUp
            ? hold with { CanWait = context.MemberIds.All(member => _replica.GetSupportedLevel(member) is not null) }
            : new(QuorumError.NoLeader, null, CanWait: true);
    }

    /// <summary>
    /// Creates the hold for a command that needs a higher level. The command waits unless a member is known to be too old, because the
    /// level may be about to rise.
    /// </summary>
    private Hold CreateHold(int needed)
    {
        // The supported level is null for a member that is not connected, which also counts as lacking.
        MemberId[] lacking = [.. context.MemberIds.Where(member => !(_replica.GetSupportedLevel(member) >= needed))];
        var advice = lacking.Length > 0
            ? $"run a release that supports it on {string.Join(", ", lacking.Select(_replica.NameOf))}"
            : "retry when the level has risen";
        return new(
            QuorumError.UpgradeNeeded, $"the request needs feature level {needed}, but the cluster is at level {Level}; {advice}",
            CanWait: lacking.All(member => _replica.GetSupportedLevel(member) is null));
    }

    private void Raise()
    {
        if (!context.IsLeading || IsComplete) return;
        var level = _commands.SupportedLevel;

        // If the log has commands for processors (user-defined command handlers), stay below the Outcomes level, which changes how they are
        // logged, until the log is replayed. The replay stops the node if a handler has changed. The operator must then go back to the
        // previous release, which cannot open a log with that level.
        if (_replica.Storage.LastProcessIndex > 0 && !context.IsCaughtUp) level = Math.Min(level, FeatureLevel.Outcomes - 1);
        foreach (var member in context.MemberIds)
        {
            // A member that cannot be reached may come back with any release.
            var supported = _replica.GetSupportedLevel(member);
            if (supported < _commands.SupportedLevel && _loggedAsOlder.Add(member)) LogOlder(member, supported.Value);
            level = Math.Min(level, supported ?? FeatureLevel.Initial);
        }

        // Propose each level once per term. A leader that has just restarted may still propose a level that is in its log but not applied
        // yet, which is harmless.
        if (level <= Level || (_proposed.Term == context.Core.Term && _proposed.Level >= level)) return;
        _proposed = (context.Core.Term, level);
        context.Propose(FeatureLevel.Encode(level), isRejected => _proposed = isRejected ? default : _proposed, EntryKind.FeatureLevel);
    }

    private void LogOlder(MemberId member, int level) => _replica.Logger.LogInformation(
        "{Member} supports only feature level {Level}. Upgrade it, so that the cluster can use level {Supported}",
        _replica.NameOf(member), level, _commands.SupportedLevel);
}
