using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Stops this member when a leader's log conflicts with entries that the member has committed (a forked history). Raft's Leader
/// Completeness property (§5.4) rules this out, unless disks were rolled back. The <see cref="ElectionActor"/> calls it before the Raft
/// core sees an input, so that the member stops with its log and term unchanged.
/// </summary>
/// <remarks>
/// If the conflicting entries contain writes, this member may hold their last copy, so it leaves a <see cref="StopMarker"/> that keeps it
/// stopped until an operator decides. Otherwise a restart is enough: the state is then that of the snapshot, and a leader can replace later
/// entries as usual.
/// </remarks>
internal sealed class ForkGuard(
    ReplicaView replica, NodeOptions options, SnapshotFiles? snapshotFiles, RevisionCheck revisions, PermanentStop permanentStop,
    ILogger logger, RaftCore core)
{
    /// <exception cref="HistoryForkedException">The input contradicts a committed entry.</exception>
    public void Check(RaftInput input)
    {
        switch (input)
        {
            case Received(AppendEntries append) when IsAccepted(append.Term, append.Founding):
                CheckLeader(append.From, append.Term, append.PreviousIndex, append.PreviousTerm);
                CheckEntries(append);
                break;
            case Received(Heartbeat heartbeat) when IsAccepted(heartbeat.Term, heartbeat.Founding):
                CheckLeader(heartbeat.From, heartbeat.Term, heartbeat.CommitIndex, heartbeat.CommitTerm);
                if (heartbeat.Applied is { } applied) CheckLeader(heartbeat.From, heartbeat.Term, applied.Index, applied.Term);
                break;
            case SnapshotArrived(var from, var term, var snapshot) when IsAccepted(term, HardState.ComputeFingerprint(snapshot.Founding)):
                CheckLeader(from, term, snapshot.Index, snapshot.Term);
                if (Contradicts(snapshot.Index, snapshot.Term)) throw Halt(from);
                break;
        }
    }

    /// <summary>
    /// Discards the store revisions that this node recorded (for comparison with other members) for log entries that the core is replacing.
    /// Call it before the log changes on disk.
    /// </summary>
    public void EndTurn(Effects effects)
    {
        if (effects.Persist is { TruncateFrom: > 0 } persist) OnReplacing(persist.TruncateFrom);
        if (effects.InstallSnapshot is { } snapshot && !core.Log.Matches(snapshot.Index, snapshot.Term)) OnReplacing(snapshot.Index);
    }

    private void OnReplacing(long index)
    {
        if (!revisions.TruncateFrom(index)) return;
        logger.LogError(
            "{Node} is replacing its log from entry {Index} on, which it had applied before its restart. The leader lacks those entries, "
            + "probably because disks were rolled back, so any writes in them are lost (docs/reference/recovery.md).", replica.Name, index);
    }

    /// <summary>
    /// Returns whether the core would act on the message: its term is current, and its bootstrap ID (the fingerprint of the cluster's
    /// initial members) is unknown or equals this cluster's.
    /// </summary>
    private bool IsAccepted(long term, ulong bootstrapId) =>
        term >= core.Term && (bootstrapId == 0 || core.ProvenFounding == 0 || bootstrapId == core.ProvenFounding);

    /// <summary>
    /// Stops the member if the leader's entry at <paramref name="index"/> conflicts with committed writes, or if its term already has
    /// another leader. <paramref name="entryTerm"/> is the term of that entry, or zero if unknown.
    /// </summary>
    private void CheckLeader(MemberId leader, long term, long index, long entryTerm)
    {
        if (entryTerm > 0 && Contradicts(index, entryTerm) && HasWritesFrom(Math.Min(index, core.CommitIndex))) throw Halt(leader);
        if (term != core.Term || core.Leader.IsNone || core.Leader == leader) return;

        // The term has two leaders, so the history has forked. Assume that writes are affected, because it is unknown where the two logs
        // begin to differ.
        throw Halt(leader);
    }

    private void CheckEntries(AppendEntries append)
    {
        if (append.PreviousIndex >= core.CommitIndex || !core.Log.Matches(append.PreviousIndex, append.PreviousTerm)) return;
        foreach (var entry in append.Entries)
        {
            if (entry.Index > core.CommitIndex) return;
            if (!Contradicts(entry.Index, entry.Term) && !core.Log.HasOtherContent(entry)) continue;
            throw HasWritesFrom(entry.Index)
                ? Halt(append.From)
                : new HistoryForkedException($"{Describe(append.From)} Those entries contain no writes, so start the node again.");
        }
    }

    /// <summary>
    /// Returns whether an entry with this index and term conflicts with the committed log. Within the committed log, the terms must be
    /// equal. Outside it, the rule that terms never decrease applies: an entry before the log's start cannot have a higher term than the
    /// start, and an entry after the commit index cannot have a lower term than the last committed entry.
    /// </summary>
    private bool Contradicts(long index, long term)
    {
        if (index < core.Log.BaseIndex) return term > core.Log.BaseTerm;
        return index > core.CommitIndex ? term < core.Log.TermAt(core.CommitIndex) : term != core.Log.TermAt(index);
    }

    /// <summary>
    /// Returns whether the committed entries from this index on contain commands. Entries that are not in memory are assumed to.
    /// </summary>
    private bool HasWritesFrom(long index)
    {
        if (index < core.Log.FirstLoadedIndex || index <= snapshotFiles?.Newest?.Header.Index) return true;
        for (; index <= core.CommitIndex; index++)
            if (core.Log[index].Kind == EntryKind.Command)
                return true;
        return false;
    }

    private string Describe(MemberId leader) =>
        $"The log of the leader {replica.NameOf(leader)} conflicts with entries that {replica.Name} has committed, "
        + "probably because members were started from old disks or directories.";

    private HistoryForkedException Halt(MemberId leader)
    {
        if (snapshotFiles is null) return new(Describe(leader));
        var root = options.DataDirectory;
        return new(permanentStop.Record(
            $"{Describe(leader)} {root} may hold the only copy of acknowledged writes, so {replica.Name} stays stopped. "
            + "To keep its data, stop all members, copy their data directories, and run `aq recover` on this one. "
            + $"If the other members have a quorum and you prefer their data, move {root} away and start this node with cluster.join "
            + "(docs/reference/recovery.md)."));
    }
}

/// <summary>Stops a member whose leader contradicts its committed entries.</summary>
internal sealed class HistoryForkedException(string message) : Exception(message);
