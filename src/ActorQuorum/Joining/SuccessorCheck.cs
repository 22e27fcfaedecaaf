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
/// Prevents split brain after disaster recovery: keeps an old member from starting, and possibly forming a second quorum, when its cluster
/// has been replaced by a recovered or restored one (the successor).
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Read the peers from the member's own log, and query their stored addresses and the join addresses.</item>
/// <item>If the old cluster still has a quorum at any of them, the member may start.</item>
/// <item>Otherwise a rebuilt cluster is a successor only if it responds at a stored address, or has the ID or address of a stored peer,
/// because a join address may have been reassigned.</item>
/// <item>A successor prevents the start. It may be just a restore drill, so a persistent <see cref="StopMarker"/> is written only if it
/// responded at a peer's stored address and with a peer's name.</item>
/// </list>
/// </remarks>
internal static class SuccessorCheck
{
    /// <summary>Throws if this node's cluster has been replaced.</summary>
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
            // Startup reports an unusable directory later, with its own remedy.
            return;
        }

        var marker = new StopMarker(files, options.DataDirectory, identity.Incarnation);
        marker.ThrowIfFound();
        var peers = state.LatestMembership().Members.Where(member => member.Id != identity.Member).ToArray();
        var addresses = peers.Select(peer => peer.Contact.ClientAddress).ToList();
        var clusters = await ServingCluster.FindAsync(options, addresses.Union(options.JoinAddresses), tls, cancellationToken)
            .ConfigureAwait(false);
        if (clusters.Any(cluster => cluster.Id == identity.ClusterId)) return;

        // The stored addresses come first, so a restore drill at a join address cannot hide a successor.
        if (clusters.FirstOrDefault(IsSuccessor) is not { } successor) return;
        var error = $"{options.Name} cannot join: its data directory {options.DataDirectory} belongs to cluster {identity.ClusterId:x}";
        var hasPeerName = successor.Response.Members.Any(member => peers.Any(peer => peer.Contact.Name == member.Name));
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

        // A successor was created by a restore or a recovery (IsRebuilt), not while the old cluster still had a quorum (IsSplitOff), and
        // has a later term than this node's log. It must also be tied to the old cluster: it responds at a stored address, or has a member
        // with a peer's ID or peer address. Any other cluster is taken for a drill (a test restore).
        bool IsSuccessor(ServingCluster cluster) =>
            cluster.IsRebuilt && !cluster.IsSplitOff && cluster.Term > state.LastTerm
            && (addresses.Contains(cluster.Address)
                || peers.Any(peer => cluster.HasMember(peer.Id) || cluster.HasPeerAddress(peer.Contact.PeerAddress)));
    }
}
