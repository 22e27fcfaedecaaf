using System.Collections.Immutable;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Operations;
using Akka.Actor;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Tells the StorageActor about the commands in the log that refuse an earlier entry. A blocked state machine would never reach them.
/// </summary>
internal sealed class GiveUpTracker(ActorHost context, Replica node, RaftCore core)
{
    private readonly List<long> _proposedInTurn = [];
    private ImmutableArray<LoggedGiveUp> _logged = node.Storage.GiveUps;
    private ImmutableArray<LoggedGiveUp> _told = [];

    /// <summary>
    /// Lets a command refuse an entry only if this node has not applied it, and no other command refuses it. So the leader can always
    /// reach the state that the command asks for. Otherwise the command only gives up its values.
    /// </summary>
    public Propose Admit(Propose propose)
    {
        if (GiveUpCommand.Decode(propose.Payload.Span) is not { BlockedIndex: not 0 and var blocked } command) return propose;
        var isOpen = blocked > node.View.State.AppliedIndex && blocked <= core.Log.LastIndex && !_proposedInTurn.Contains(blocked)
            && !IsRefused(blocked);
        _proposedInTurn.Add(blocked);
        return isOpen ? propose : propose with { Payload = (command with { BlockedIndex = 0 }).Encode() };
    }

    /// <summary>Call this before the turn's entries are sent to the state machine.</summary>
    public void EndTurn(Effects effects)
    {
        _proposedInTurn.Clear();
        var logged = _logged;
        foreach (var entry in effects.Persist?.Entries ?? [])
            if (LoggedGiveUp.From(entry) is { } added && !Contains(logged, added))
                logged = logged.Add(added);
        if (logged.IsEmpty) return;
        _logged = [.. logged.Where(IsPending).Select(each => IsNewlyCommitted(each) ? each with { IsCommitted = true } : each)];
        if (!_logged.SequenceEqual(_told)) context.Storage.Tell(new GiveUpsChanged(_told = _logged));
    }

    // These two are separate methods, because a lambda in their callers would be allocated for every command.
    private static bool Contains(ImmutableArray<LoggedGiveUp> logged, LoggedGiveUp added) =>
        logged.Any(known => (known.Index, known.Term) == (added.Index, added.Term));

    private bool IsRefused(long index) => _logged.Any(other => other.Command.BlockedIndex == index);

    private bool IsNewlyCommitted(LoggedGiveUp logged) =>
        !logged.IsCommitted && logged.Index > core.Log.BaseIndex && logged.Index <= core.CommitIndex;

    /// <summary>If a snapshot has replaced the entry, it counts until that snapshot is installed.</summary>
    private bool IsPending(LoggedGiveUp logged) => logged.Index > node.View.State.AppliedIndex
        && (logged.Index <= core.Log.BaseIndex || (logged.Index <= core.Log.LastIndex && core.Log.TermAt(logged.Index) == logged.Term));
}
