using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Carries out the commands that refuse an earlier entry (docs/internals/storage.md, "How members agree"). A node takes no snapshot between
/// the two entries. So a state from between them that this process has not made itself comes from a member that applied the refused entry.
/// </summary>
internal sealed class GiveUpDecisions(ActorHost context, Replica node, SnapshotTrigger snapshots)
{
    /// <summary>The commands that this process has carried out, and has not reached yet.</summary>
    private readonly HashSet<long> _carriedOut = [];

    public ImmutableArray<LoggedGiveUp> Logged { get; set; } = [];

    public bool AllowsSnapshot => _carriedOut.Count == 0;

    /// <summary>Whether the next entry must wait: for the fate of a command that refuses it, or for a snapshot.</summary>
    public bool Holds(long appliedIndex)
    {
        if (Logged.IsEmpty) return false;
        if (FindMissed(appliedIndex) is not { } missed) return Find(appliedIndex + 1) is { IsCommitted: false };
        var lost = node.Store.Values?.Damaged.Lost;
        if (!missed.IsCommitted || lost is null || lost.WantedSnapshotIndex >= missed.Index) return true;
        lost.WantedSnapshotIndex = missed.Index;
        node.StorageLogger.LogWarning(
            "{Node} has applied entry {Index}, which the cluster rejected when an operator discarded lost values. "
            + "It is replacing its state with the leader's.",
            node.Name, missed.Command.BlockedIndex);
        return true;
    }

    /// <summary>Runs for each command, so it allocates nothing.</summary>
    public LoggedGiveUp? Find(long blockedIndex)
    {
        foreach (var logged in Logged)
            if (logged.Command.BlockedIndex == blockedIndex)
                return logged;
        return null;
    }

    /// <summary>Returns the command that refuses an entry, once. Returns null if there is none, or if it is too late.</summary>
    public GiveUpCommand? Take(long index)
    {
        if (Find(index) is not { } logged || node.Store.Current.HasChangedKeys || !_carriedOut.Add(logged.Index)) return null;
        LogRefusal(index);
        return logged.Command;
    }

    /// <summary>Returns the lost value of a blocked command if <c>aq recover</c> has given up its key.</summary>
    public (byte[] Key, long Revision)? FindConsent(KeyVersion blocking) =>
        Logged.Any(logged => logged is { IsCommitted: true, Command.BlockedIndex: GiveUpCommand.WhenNeeded }
            && logged.Command.Values.Any(value => value.Key.AsSpan().SequenceEqual(blocking.Key)))
            ? (blocking.Key, blocking.ModRevision)
            : null;

    public void LogRefusal(long index) => node.StorageLogger.LogWarning(
        "{Node} has rejected the write in entry {Index}, because it needs a value that an operator discarded. "
        + "If the write had succeeded before a restart, its effect is lost.",
        node.Name, index);

    public void OnApplied(Entry entry)
    {
        if (GiveUpCommand.Decode(entry.Payload.Span) is not { } command) return;
        _carriedOut.Remove(entry.Index);
        node.StorageLogger.LogWarning(
            "{Node} has discarded the lost values of these keys at an operator's request: {Keys}. "
            + "Its history now begins at revision {Revision}.",
            node.Name, LostKey.List([.. command.Values.Select(value => value.Key)]), Math.Max(1, node.Store.Compacted));

        // The old snapshot refers to the lost values. A member that is behind gets the new one, and not the refused entry.
        snapshots.Need(entry.Index);
        if (command.BlockedIndex != 0) context.Election.Tell(new EntryUnusable(entry.Index));
    }

    public void OnInstalled()
    {
        _carriedOut.Clear();
        node.Store.Values?.Damaged.Lost.WantedSnapshotIndex = 0;
    }

    /// <summary>After <c>aq recover</c>, there is no other member to agree with.</summary>
    private LoggedGiveUp? FindMissed(long appliedIndex) => node.View.Members.Count == 1 ? null : Logged.FirstOrDefault(logged =>
        logged.Command.BlockedIndex > 0 && logged.Command.BlockedIndex <= appliedIndex && appliedIndex < logged.Index
        && !_carriedOut.Contains(logged.Index));
}
