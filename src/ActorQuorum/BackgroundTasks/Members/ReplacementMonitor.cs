using ActorQuorum.Platform.Files;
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
internal sealed class ReplacementMonitor(BackgroundTaskContext context) : IBackgroundTask
{
    private readonly Replica _replica = context.Replica;
    private List<(MemberContact Member, Task<MembershipAnnouncement?> Reply)> _probes = [];
    private TimeSpan _nextProbeAt;

    /// <exception cref="DataDirectoryException">The cluster was replaced.</exception>
    public void Tick()
    {
        // A node that cannot vote helps no quorum, and may be about to join the replacement with its empty directory.
        if (!_replica.View.Core.CanVote) return;
        var members = _replica.View.Members;
        foreach (var member in members) Check(member.PeerAddress, _replica.Peers.GetConnectionStatus(member.Id).Announcement);
        foreach (var (member, reply) in _probes)
            if (reply.IsCompletedSuccessfully)
                Check(member.PeerAddress, reply.Result);

        var isGrowingBack = _replica.View.Lineage is { IsRecorded: true, IsFork: false } && members.Count < _replica.Options.Members.Count;
        if (!isGrowingBack || context.Now < _nextProbeAt || _probes.Exists(probe => !probe.Reply.IsCompleted)) return;
        _nextProbeAt = context.Now + PeerProbe.ConnectTimeout;
        var former = _replica.Options.Members.ExceptBy(members.Select(member => member.Name), member => member.Name);
        _probes = [.. former.Select(member => (member, _replica.Peers.ProbeAsync(member)))];
    }

    private void Check(string address, MembershipAnnouncement? announcement)
    {
        if (announcement?.Lineage.Replaces(_replica.View.Lineage) != true) return;
        throw new DataDirectoryException(_replica.StayStopped(
            $"{_replica.Name} stops, because cluster {announcement.ClusterId:x16} at {address} has replaced its cluster "
            + $"{_replica.View.ClusterId:x16} through a recovery or a restore. Its data is intact. If the new cluster has the right "
            + "data, run `aq reset` and `aq member add`, and start this node with cluster.join. Otherwise stop the new cluster, and run "
            + "`aq recover` on the old member with the newest data (docs/operate/recovery.md)."));
    }
}
