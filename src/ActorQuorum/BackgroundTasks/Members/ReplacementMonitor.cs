using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// The background task that stops this member for good when the node at a peer's address belongs to a cluster that replaces this one. Old
/// members that return after a recovery could otherwise form a second quorum (split brain).
/// </summary>
/// <remarks>
/// A member keeps dialling its peers, and every node announces its lineage to a caller, so nothing has to wait for a reply. A recovered
/// cluster does not dial the members that it has yet to add again, so it probes them, in case one of them was recovered later.
/// </remarks>
internal sealed class ReplacementMonitor(
    BackgroundTaskContext context, NodeOptions options, IPeers peers, PermanentStop permanentStop) : IBackgroundTask
{
    private List<(MemberContact Member, Task<MembershipAnnouncement?> Reply)> _probes = [];
    private TimeSpan _nextProbeAt;

    /// <exception cref="DataDirectoryException">The cluster was replaced.</exception>
    public void Tick()
    {
        // A node that cannot vote helps no quorum, and may be about to join the replacement with its empty directory.
        if (!context.Replica.Core.CanVote) return;
        var members = context.Replica.Members;
        foreach (var member in members) Check(member.PeerAddress, peers.GetConnectionStatus(member.Id).Announcement);
        foreach (var (member, reply) in _probes)
            if (reply.IsCompletedSuccessfully)
                Check(member.PeerAddress, reply.Result);

        var isGrowingBack = context.Replica.Lineage is { IsRecorded: true, IsFork: false } && members.Count < options.Members.Count;
        if (!isGrowingBack || context.Now < _nextProbeAt || _probes.Exists(probe => !probe.Reply.IsCompleted)) return;
        _nextProbeAt = context.Now + PeerProbe.ConnectTimeout;
        var former = options.Members.ExceptBy(members.Select(member => member.Name), member => member.Name);
        _probes = [.. former.Select(member => (member, peers.ProbeAsync(member)))];
    }

    private void Check(string address, MembershipAnnouncement? announcement)
    {
        if (announcement?.Lineage.Replaces(context.Replica.Lineage) != true) return;
        throw new DataDirectoryException(permanentStop.Record(
            $"{context.Name} stops, because cluster {announcement.ClusterId:x16} at {address} has replaced its cluster "
            + $"{context.Replica.ClusterId:x16} through a recovery or a restore. Its data is intact. If the new cluster has the right "
            + "data, run `aq reset` and `aq member add`, and start this node with cluster.join. Otherwise stop the new cluster, and run "
            + "`aq recover` on the old member with the newest data (docs/operate/recovery.md)."));
    }
}
