using System.Collections.Immutable;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Executes discard commands for <see cref="EntryApplier"/>. When every member has lost a value, the entry that needs it blocks the state
/// machine. An operator's <c>aq give-up</c> then appends a <see cref="DiscardValuesCommand"/>, which discards the value and rejects that
/// earlier entry.
/// </summary>
/// <remarks>
/// All members must reach the same state. Suppose that entry 10 is blocked, and the command in entry 15 rejects it:
/// <list type="number">
/// <item>While entry 15 is uncommitted, a member does not apply entry 10.</item>
/// <item>Once entry 15 is committed, the member rejects entry 10, and takes no snapshot until it has applied entry 15 too.</item>
/// <item>A member that is at entries 10 to 14 without having rejected entry 10 in this process must therefore have applied it. That member
/// has "missed" the command, and replaces its state with the leader's snapshot (docs/internals/storage.md,
/// "Discarding lost values").</item>
/// </list>
/// </remarks>
internal sealed class DiscardCommandExecutor(
    ActorHost host, ReplicaView replica, KeyValueStore store, ILogger logger, SnapshotTrigger snapshots)
{
    /// <summary>
    /// The log indexes of the discard commands for which this process has rejected the blocked entry, but which it has not applied yet.
    /// </summary>
    private readonly HashSet<long> _executed = [];

    /// <summary>The discard commands that are in the log but not applied yet.</summary>
    public ImmutableArray<LoggedDiscard> Logged { get; set; } = [];

    public bool AllowsSnapshot => _executed.Count == 0;

    /// <summary>
    /// Returns whether the next entry must wait, either for a command that rejects it to be committed or overwritten, or for the leader's
    /// snapshot.
    /// </summary>
    public bool MustWait(long appliedIndex)
    {
        if (Logged.IsEmpty) return false;
        if (FindMissed(appliedIndex) is not { } missed) return Find(appliedIndex + 1) is { IsCommitted: false };
        var lost = store.Values?.RepairQueue.Lost;
        if (!missed.IsCommitted || lost is null || lost.WantedSnapshotIndex >= missed.Index) return true;
        lost.WantedSnapshotIndex = missed.Index;
        logger.LogWarning(
            "{Node} has applied entry {Index}, which the cluster rejected when an operator discarded lost values. "
            + "It is replacing its state with the leader's.",
            replica.Name, missed.Command.BlockedIndex);
        return true;
    }

    /// <summary>
    /// Returns the command that rejects the given entry, or null. It avoids allocations, because it runs for every command.
    /// </summary>
    public LoggedDiscard? Find(long blockedIndex)
    {
        foreach (var logged in Logged)
            if (logged.Command.BlockedIndex == blockedIndex)
                return logged;
        return null;
    }

    /// <summary>
    /// Returns the discard command that rejects the entry at <paramref name="index"/>, and records the rejection. Returns null if there is
    /// no such command, if the rejection is already recorded, or if the entry has already changed keys.
    /// </summary>
    public DiscardValuesCommand? Take(long index)
    {
        if (Find(index) is not { } logged || store.Current.HasChangedKeys || !_executed.Add(logged.Index)) return null;
        LogRejection(index);
        return logged.Command;
    }

    /// <summary>
    /// Returns the key and revision of the lost value that blocks a command, if <c>aq recover</c> has discarded that key. Otherwise returns
    /// null. A discard command from <c>aq recover</c> names no entry (<c>WhenNeeded</c>), and so applies to any entry that needs one of its
    /// keys.
    /// </summary>
    public (byte[] Key, long Revision)? FindDiscardedValue(KeyVersion blocking) =>
        Logged.Any(logged => logged is { IsCommitted: true, Command.BlockedIndex: DiscardValuesCommand.WhenNeeded }
            && logged.Command.Values.Any(value => value.Key.AsSpan().SequenceEqual(blocking.Key)))
            ? (blocking.Key, blocking.ModRevision)
            : null;

    public void LogRejection(long index) => logger.LogWarning(
        "{Node} has rejected the write in entry {Index}, because it needs a value that an operator discarded. "
        + "If the write had succeeded before a restart, its effect is lost.",
        replica.Name, index);

    public void OnApplied(Entry entry)
    {
        if (DiscardValuesCommand.Decode(entry.Payload.Span) is not { } command) return;
        _executed.Remove(entry.Index);
        logger.LogWarning(
            "{Node} has discarded the lost values of these keys at an operator's request: {Keys}. "
            + "Its history now begins at revision {Revision}.",
            replica.Name, LostKey.List([.. command.Values.Select(value => value.Key)]), Math.Max(1, store.Compacted));

        // Take a snapshot, because the old one refers to the lost values. Also drop the log up to here if an entry was rejected, so that a
        // lagging member gets the new snapshot instead of that entry.
        snapshots.RequireCovering(entry.Index);
        if (command.BlockedIndex != 0) host.Election.Tell(new EntryUnusable(entry.Index));
    }

    public void OnInstalled()
    {
        _executed.Clear();
        store.Values?.RepairQueue.Lost.WantedSnapshotIndex = 0;
    }

    /// <summary>
    /// Finds a command that rejects an entry which this member has already applied. Returns null in a single-member cluster, where there is
    /// no other member to disagree with.
    /// </summary>
    private LoggedDiscard? FindMissed(long appliedIndex) => replica.Members.Count == 1 ? null : Logged.FirstOrDefault(logged =>
        logged.Command.BlockedIndex > 0 && logged.Command.BlockedIndex <= appliedIndex && appliedIndex < logged.Index
        && !_executed.Contains(logged.Index));
}
