using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Copies;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Remoting;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Ends the split brain that arises when a member is restored from files of the time when it was the only voter, and elects itself while
/// it is cut off from the members that were added since. The <see cref="ElectionActor"/> shows this class all incoming messages.
/// </summary>
/// <remarks>
/// The restored member is the one that stops, because the others have the acknowledged writes. <see cref="HistoryBranch"/> explains how
/// their messages are recognized.
/// </remarks>
internal sealed class MissedHistoryGuard(
    ReplicaView replica, string dataDirectory, BranchFile? file, PermanentStop permanentStop, ILogger logger, RaftCore core)
{
    private HistoryBranch? _stored = core.Branch;

    /// <exception cref="HistoryForkedException">The sender has entries that the copy lacked.</exception>
    public void OnAccepted(RaftMessage message)
    {
        if (core.IsFromMissedHistory(message)) throw Halt(replica.NameOf(message.From));
    }

    /// <summary>Checks a message that the transport rejected, because the restored member does not know its sender.</summary>
    /// <exception cref="HistoryForkedException">The sender has entries that the copy lacked.</exception>
    public void OnRejected(FromForeignNode foreign)
    {
        if (foreign.Header.ClusterId == replica.ClusterId && core.IsFromMissedHistory(foreign.Message))
            throw Halt(PeerMessageValidator.NameOf(foreign.Header));
    }

    /// <summary>
    /// Stores a new branch. The write is synchronous, so that it precedes the election. It happens once for a copy, before the member
    /// serves any client.
    /// </summary>
    public void EndTurn()
    {
        if (core.Branch is not { } branch || ReferenceEquals(branch, _stored)) return;
        _stored = branch;
        if (file is null || file.TryWrite(branch)) return;
        logger.LogWarning(
            "{Path} could not be written, so after a restart {Node} will not notice members that were added since its files were copied",
            file.Path, replica.Name);
    }

    private HistoryForkedException Halt(string sender) => new(permanentStop.Record(
        $"{replica.Name} was started on a copy of its data directory from the time when it was the only voter, but the cluster has "
        + $"continued since then with {sender}. Move {dataDirectory} away: any writes that {replica.Name} has accepted on the copy exist "
        + "only in that directory. If the other members have a quorum, start this node with cluster.join. Otherwise run `aq recover` on "
        + "the member with the newest data (docs/reference/recovery.md).",
        alternative: "To keep the data of this node instead, stop the other members for good"));
}
