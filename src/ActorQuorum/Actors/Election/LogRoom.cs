using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Duties.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using Akka.Actor;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Drops the leader's entries while the disk has no room for them, because a failed write to the log would stop the node. The leader sends
/// them again, as after any lost message. If the cluster needs this node, small messages pass, because they may be the deletes that free
/// space. If no room appears, the node asks for a snapshot, because the log can pass through larger states than the current one.
/// </summary>
internal sealed class LogRoom(ActorHost context, Replica node)
{
    private const int SmallBytes = 96 << 10;

    /// <summary>The room that stays for small messages.</summary>
    private const int MaxKeptBytes = 4 << 20;

    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(15);

    private readonly GarbageEscape _escape = new(node);

    /// <summary>The bytes accepted in this turn. They have not reached the disk's account yet.</summary>
    private long _acceptedBytes;
    private long _droppedIndex;
    private TimeSpan _askAt;

    public bool Accepts(AppendEntries append, long lastIndex, TimeSpan now)
    {
        if (node.Disk is not { } disk || append.Entries is not [.., var last]) return true;
        if (last.Index > lastIndex && _escape.Drops(append, lastIndex, now)) return false;
        var sizeBytes = 0L;
        foreach (var entry in append.Entries) sizeBytes += entry.SizeBytes;

        // Committed entries can wait for a snapshot that trims a long log, and that snapshot needs half of the reserve.
        var quarterBytes = node.Options.Log.ReserveBytes / 4;
        var isSpare = node.IsFullAndSpare(node.Self);
        var canWait = isSpare || (last.Index <= append.CommitIndex && node.View.LogSizeBytes > disk.LogBytes);
        var keptBytes = canWait ? 3 * quarterBytes : Math.Min(quarterBytes, MaxKeptBytes);
        var isSmall = !isSpare && sizeBytes <= Math.Min(SmallBytes, quarterBytes / 2);
        if (disk.IsOutdated(sizeBytes))
        {
            context.Storage.Tell(new MeasureSpace());
            if (!isSmall) return false;
        }

        if (isSmall || !(disk.UnspentBytes - _acceptedBytes - sizeBytes < keptBytes))
        {
            _acceptedBytes += sizeBytes;
            return true;
        }

        if (last.Index <= lastIndex) return false;
        if (_droppedIndex != lastIndex + 1) (_droppedIndex, _askAt) = (lastIndex + 1, now + s_patience);
        if (now >= _askAt && append.CommitIndex > lastIndex) AskForSnapshot(append.CommitIndex, now);
        if (node.View.Problems.Find(ProblemKind.CannotCatchUp) is not null) return false;
        node.View.Problems.Set(new(
            ProblemKind.CannotCatchUp, $"{node.Name} is behind, because its disk has no free space for more log entries.",
            "Free up space on its disk, enlarge the disk, or delete keys and compact. The member then catches up automatically."));
        return false;
    }

    public void EndTurn(long lastIndex)
    {
        _acceptedBytes = 0;
        if (_droppedIndex == 0 || lastIndex < _droppedIndex) return;
        _droppedIndex = 0;
        node.View.Problems.Clear(ProblemKind.CannotCatchUp);
    }

    private void AskForSnapshot(long index, TimeSpan now)
    {
        var leader = node.View.Core.Leader;
        if (leader.IsNone || node.GetSupportedLevel(leader) < FeatureLevel.ValueFiles) return;
        _askAt = now + s_patience;
        node.Peers.Send(leader, new SnapshotWanted(index));
    }
}
