using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Detects a <i>claim</i>: a Raft message from a foreign cluster that counts this node as one of its members. The
/// <see cref="ElectionActor"/> shows it all incoming messages.
/// </summary>
/// <remarks>
/// The typical cause is a member that lost its data directory and bootstrapped a new cluster by accident. This class stops such a node, to
/// prevent a split brain. Any other node only reports <see cref="ProblemKind.OtherCluster"/>, because the mistake may be the sender's
/// (docs/internals/protocols.md, "A second cluster").
/// </remarks>
internal sealed class ForeignClusterMonitor(
    ActorHost host, ReplicaView replica, NodeOptions options, PermanentStop permanentStop, ProblemRegistry problems, RaftCore core)
{
    private const string Remedy = "If the other cluster is obsolete, stop its nodes. "
        + "Otherwise remove this member from that cluster, or correct the member's address there (docs/reference/recovery.md).";
    private const string JoinAdvice =
        "with the client addresses of that cluster in cluster.join or --join (`aq etcd`: with --initial-cluster-state existing)";

    /// <summary>How long the problem stays reported after the last claim, in addition to two election timeouts.</summary>
    private static readonly TimeSpan s_problemTime = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The end of the startup grace period. Until then, a claim does not stop a node that is still waiting for its other initial members,
    /// because they may yet respond.
    /// </summary>
    private readonly TimeSpan _gracePeriodEnd = host.Now + TimeSpan.FromSeconds(2);

    private TimeSpan? _lastClaim;

    /// <summary>The member ID that this node has in a cluster to which etcdctl has added it, which is computed without a name.</summary>
    private MemberId UnnamedId => ClusterIdentity.ComputeMemberId(options.ClusterName, "", replica.Status.Self.PeerAddress);

    /// <summary>Checks a message that passed the transport's validation, and goes on to the Raft core.</summary>
    public void OnAccepted(RaftMessage message)
    {
        if (core.IsFromOtherCluster(message)) OnClaim(message, replica.NameOf(message.From));
    }

    /// <summary>Checks a message that the transport rejected. It is a claim only if it is addressed to this node's member ID.</summary>
    public void OnRejected(FromForeignNode foreign)
    {
        var message = foreign.Message;
        if (message.To != replica.Self && message.To != UnnamedId) return;
        if (foreign.Header.ClusterId != replica.ClusterId || core.IsFromOtherCluster(message))
            OnClaim(message, PeerMessageValidator.NameOf(foreign.Header));
    }

    public void Tick()
    {
        if (_lastClaim is null || host.Now - _lastClaim < s_problemTime + 2 * options.Election.Timeout) return;
        _lastClaim = null;
        problems.Clear(ProblemKind.OtherCluster);
    }

    private void OnClaim(RaftMessage claim, string sender)
    {
        var description = $"{sender} belongs to another cluster, which counts {replica.Name} as a member.";
        if (WasBootstrappedByAccident(claim))
        {
            throw new DataDirectoryException(permanentStop.Record(
                $"{replica.Name} started without data and bootstrapped a new cluster, but the cluster of {sender} counts it as a member. "
                + $"Move {options.DataDirectory} away: any writes that the new cluster accepted exist only in that directory. "
                + $"Then start the node {JoinAdvice}.",
                alternative: "To keep the new cluster instead, stop the other cluster or remove this member from it"));
        }

        // This node would wait forever for the other initial members. Stop it while its data directory can still join the other cluster.
        if (claim is Heartbeat && !core.UnknownFounders.IsEmpty && !replica.WasRebuilt && host.Now >= _gracePeriodEnd)
            throw new DataDirectoryException($"{description} {replica.Name} has no data, so start it {JoinAdvice}.");

        var remedy = core.CanVote ? Remedy : $"To join that cluster, restart {replica.Name} with cluster.join or --join.";
        if (_lastClaim is null) problems.Set(new(ProblemKind.OtherCluster, description, remedy));
        _lastClaim = host.Now;
    }

    private bool WasBootstrappedByAccident(RaftMessage claim)
    {
        // No operator has said that this cluster is meant: it was neither restored nor recovered (IsRebuilt), and has its initial members.
        // If the sender has the ID of one of them, someone has started a second cluster from a copy of our configuration instead.
        if (replica.WasRebuilt || !core.IsAsFounded || core.Membership.Find(claim.From) is not null) return false;

        // A single node that has never been written to has nothing to lose.
        var isAlone = core.Membership.Members.Length == 1;
        if (isAlone && replica.RecoveredIndex == 0 && replica.State.View.Revision <= 1) return true;

        // A heartbeat proves that both clusters can accept writes, so the newer one stops. Incarnations rise with the creation time.
        return claim is Heartbeat heartbeat
            && replica.Incarnation > (heartbeat.KnownIncarnation > 0 ? heartbeat.KnownIncarnation : heartbeat.Incarnation);
    }
}
