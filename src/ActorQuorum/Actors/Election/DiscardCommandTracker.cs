using System.Collections.Immutable;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Operations;
using Akka.Actor;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Tracks the discard commands in the Raft log for the <see cref="ElectionActor"/>, and reports them to the <see cref="StorageActor"/>
/// ahead of log order.
/// </summary>
/// <remarks>
/// When every member has lost a value, the state machine blocks at the first entry that needs the value. An operator then runs <c>aq
/// give-up</c>, which appends a <see cref="DiscardValuesCommand"/> that discards the value and rejects the blocked entry. A blocked state
/// machine would never reach that later command by itself.
/// </remarks>
internal sealed class DiscardCommandTracker(
    ActorHost host, ReplicaView replica, ImmutableArray<LoggedDiscard> loggedDiscards, RaftCore core)
{
    private readonly List<long> _proposedInTurn = [];
    private ImmutableArray<LoggedDiscard> _logged = loggedDiscards;
    private ImmutableArray<LoggedDiscard> _reported = [];

    /// <summary>
    /// Returns the proposal to append. Other commands pass unchanged, but a discard command is adjusted so that it can always be carried
    /// out. It keeps its <c>BlockedIndex</c> (the entry to reject) only if that entry is not applied yet, is in the log, and is not
    /// rejected by another discard command. Otherwise the index is cleared, and the command only discards its values.
    /// </summary>
    public Propose Admit(Propose propose)
    {
        if (DiscardValuesCommand.Decode(propose.Payload.Span) is not { BlockedIndex: not 0 and var blocked } command) return propose;
        var canReject = blocked > replica.State.AppliedIndex && blocked <= core.Log.LastIndex && !_proposedInTurn.Contains(blocked)
            && !IsRejected(blocked);
        _proposedInTurn.Add(blocked);
        return canReject ? propose : propose with { Payload = (command with { BlockedIndex = 0 }).Encode() };
    }

    /// <summary>
    /// Reports changes to the pending commands. Call this method before newly committed entries are sent to the state machine.
    /// </summary>
    public void EndTurn(Effects effects)
    {
        _proposedInTurn.Clear();
        var logged = _logged;
        foreach (var entry in effects.Persist?.Entries ?? [])
            if (LoggedDiscard.From(entry) is { } added && !Contains(logged, added))
                logged = logged.Add(added);
        if (logged.IsEmpty) return;
        _logged = [.. logged.Where(IsPending).Select(each => IsNewlyCommitted(each) ? each with { IsCommitted = true } : each)];
        if (_logged.SequenceEqual(_reported)) return;
        _reported = _logged;
        host.Storage.Tell(new DiscardCommandsChanged(_logged));
    }

    // Contains and IsRejected are separate methods to avoid allocations: written inline, their lambdas would allocate a closure for every
    // log entry.
    private static bool Contains(ImmutableArray<LoggedDiscard> logged, LoggedDiscard added) =>
        logged.Any(known => (known.Index, known.Term) == (added.Index, added.Term));

    private bool IsRejected(long index) => _logged.Any(other => other.Command.BlockedIndex == index);

    private bool IsNewlyCommitted(LoggedDiscard logged) =>
        !logged.IsCommitted && logged.Index > core.Log.BaseIndex && logged.Index <= core.CommitIndex;

    /// <summary>
    /// Returns whether the command is still to be applied: it is beyond the applied index, and has not been overwritten in the log. If a
    /// received snapshot has replaced its entry (the index is at most <c>BaseIndex</c>), it stays pending until that snapshot is installed.
    /// </summary>
    private bool IsPending(LoggedDiscard logged) => logged.Index > replica.State.AppliedIndex
        && (logged.Index <= core.Log.BaseIndex || (logged.Index <= core.Log.LastIndex && core.Log.TermAt(logged.Index) == logged.Term));
}
