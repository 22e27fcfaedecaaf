using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Joining;

/// <summary>
/// Keeps the old members of a recovered or restored cluster from forming a second quorum. The member's own log decides: a join
/// address may belong to anyone by now, so a cluster there counts only if it has the ID or an address of a stored peer. Even then it may
/// be a restore drill, so only a response at a peer's stored address, and with a peer's name, leaves a <see cref="StopMarker"/>.
/// </summary>
internal static class SuccessorCheck
{
    /// <exception cref="DataDirectoryException">A peer has replaced the cluster, and no peer has a quorum in the old one.</exception>
    public static async Task ThrowIfReplacedAsync(NodeOptions options, TlsClient? tls, CancellationToken cancellationToken)
    {
        var files = new LocalFileSystem();
        IdentityFile identity;
        DurableState state;
        try
        {
            using var store = OfflineNodeStore.Open(files, options);
            identity = store.Identity;
            state = store.Read().Durable;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The start reports an unusable directory with its own remedy.
            return;
        }

        var marker = new StopMarker(files, options.DataDirectory, identity.Incarnation);
        marker.ThrowIfFound();
        var peers = state.LatestMembership().Members.Where(member => member.Id != identity.Member).ToArray();
        var addresses = peers.Select(peer => peer.Contact.ClientAddress).ToList();
        var clusters = await ServingCluster.FindAsync(options, addresses.Union(options.JoinAddresses), tls, cancellationToken)
            .ConfigureAwait(false);
        if (clusters.Any(cluster => cluster.Id == identity.ClusterId)) return;

        // The stored addresses come first, so a drill at a join address cannot hide a successor.
        if (clusters.FirstOrDefault(IsSuccessor) is not { } successor) return;
        var error = $"{options.Name} cannot join: its data directory {options.DataDirectory} belongs to cluster {identity.ClusterId:x}";
        var hasPeerName = successor.Answer.Members.Any(member => peers.Any(peer => peer.Contact.Name == member.Name));
        if (!hasPeerName || !addresses.Contains(successor.Address))
        {
            throw new DataDirectoryException(
                $"{error}, but {successor.Address} leads to cluster {successor.Id:x}, which was recovered or restored under the name or "
                + "at the address of a peer. If that is a restore drill, stop it or remove its address from cluster.join, and start this "
                + "node again. If it has replaced this node's cluster, keep this node stopped, because both clusters could accept writes "
                + "(see docs/reference/recovery.md).");
        }

        throw new DataDirectoryException(marker.Write(
            $"{error}, but its peer at {successor.Address} was recovered or restored as cluster {successor.Id:x}, "
            + "and both clusters could accept writes. To join the new cluster, move the data directory away, run `aq member add` there, "
            + $"and start this node. To keep the old cluster instead, stop the new one and delete {marker.Path}."));

        // Another name or cluster.id changes the member IDs. At a stored address that is still a restore, and elsewhere it is a drill.
        bool IsSuccessor(ServingCluster cluster) =>
            cluster.IsRebuilt && !cluster.IsSplitOff && cluster.Term > state.LastTerm
            && (addresses.Contains(cluster.Address)
                || peers.Any(peer => cluster.HasMember(peer.Id) || cluster.HasPeerAddress(peer.Contact.PeerAddress)));
    }
}
