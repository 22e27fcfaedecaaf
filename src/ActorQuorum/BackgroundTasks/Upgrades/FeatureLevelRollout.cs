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
    /// Holds a command that needs a higher feature level. Checking the applied level is enough, because its entry is committed and precedes
    /// every later entry.
    /// </summary>
    public Hold? Admit(Request request)
    {
        if (IsComplete || request.Kind != RequestKind.Command || _replica.View.IsDetached) return null;
        var needed = _commands.GetLevel(request.Payload);

        // Admit the command that discards lost values (corrupt on every member) as soon as the level entry precedes it in the leader's log.
        // Waiting for that entry to be applied would deadlock, because a lost value blocks the state machine.
        var isLevelEntryProposed = !context.IsLeading || (_proposed.Term == context.Core.Term && _proposed.Level >= needed);
        if (DiscardValuesCommand.Is(request.Payload.Span) && isLevelEntryProposed
            && context.MemberIds.All(id => _replica.GetSupportedLevel(id) >= needed))
            return null;
        if (needed <= Level) return null;

        // The second byte of an encoded command is its kind.
        return Command.IsForJournal((CommandKind)request.Payload.Span[1]) ? HoldAppend(needed) : CreateHold(needed);
    }

    /// <summary>
    /// Delays or rejects a journal append that needs a higher level. After a rejection the journal falls back to a plain transaction, so
    /// the append is rejected at once if a member is down. A node that has not caught up waits instead, because its level may be stale and
    /// only an append gets fresh offsets after a restore.
    /// </summary>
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

        // Stay below the Outcomes level until the log is replayed: if replaying a processor command stops the node, the previous release
        // must still be able to open the log.
        if (_replica.Storage.LastProcessIndex > 0 && !context.IsCaughtUp) level = Math.Min(level, FeatureLevel.Outcomes - 1);
        foreach (var member in context.MemberIds)
        {
            // A member that cannot be reached may come back with any release.
            var supported = _replica.GetSupportedLevel(member);
            if (supported < _commands.SupportedLevel && _loggedAsOlder.Add(member)) LogOlder(member, supported.Value);
            level = Math.Min(level, supported ?? FeatureLevel.Initial);
        }

        // A leader that has just restarted may repeat an entry that it has not applied yet. The second entry has no effect.
        if (level <= Level || (_proposed.Term == context.Core.Term && _proposed.Level >= level)) return;
        _proposed = (context.Core.Term, level);
        context.Propose(FeatureLevel.Encode(level), isRejected => _proposed = isRejected ? default : _proposed, EntryKind.FeatureLevel);
    }

    private void LogOlder(MemberId member, int level) => _replica.Logger.LogInformation(
        "{Member} supports only feature level {Level}. Upgrade it, so that the cluster can use level {Supported}",
        _replica.NameOf(member), level, _commands.SupportedLevel);
}
