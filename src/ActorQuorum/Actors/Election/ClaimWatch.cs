using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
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
internal sealed class ClaimWatch(ActorHost context, Replica node, RaftCore core)
{
    private const string Remedy = "If the other cluster is obsolete, stop its nodes. "
        + "Otherwise remove this member from that cluster, or correct the member's address there (docs/reference/recovery.md).";

    /// <summary>
    /// A cluster older than this is presumed intentional: a claim then more likely comes from a forgotten machine that has returned.
    /// </summary>
    private static readonly TimeSpan s_probation = TimeSpan.FromHours(1);

    private static readonly TimeSpan s_problemTime = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The end of the startup grace period, during which the node's own cluster may still respond to its introduction message.
    /// </summary>
    private readonly TimeSpan _introducedAt = context.Now + TimeSpan.FromSeconds(2);

    private TimeSpan? _lastClaim;

    /// <summary>The member ID that this node has in a cluster to which etcdctl has added it, which is computed without a name.</summary>
    private MemberId UnnamedId => ClusterIdentity.ComputeMemberId(node.Options.ClusterName, "", node.View.Status.Self.PeerAddress);

    public void OnAccepted(RaftMessage message)
    {
        if (core.IsFromOtherCluster(message)) OnClaim(message, node.NameOf(message.From));
    }

    public void OnRefused(FromStranger stranger)
    {
        var message = stranger.Message;
        if (message.To != node.Self && message.To != UnnamedId) return;
        if (stranger.Header.ClusterId != node.Storage.ClusterId || core.IsFromOtherCluster(message))
            OnClaim(message, PeerGate.NameOf(stranger.Header));
    }

    public void Tick()
    {
        if (_lastClaim is null || context.Now - _lastClaim < s_problemTime + 2 * node.Options.Election.Timeout) return;
        _lastClaim = null;
        node.View.Problems.Clear(ProblemKind.OtherCluster);
    }

    private void OnClaim(RaftMessage claim, string sender)
    {
        if (IsFoundedByAccident(claim)) throw Stop(sender);
        var description = $"{sender} belongs to another cluster, which counts {node.Name} as a member.";

        // This node would wait forever for the other initial members, and serve serializable reads from an empty store. Stop it while its
        // data directory can still join the other cluster.
        if (claim is Heartbeat && !core.UnknownFounders.IsEmpty && !node.Storage.IsRebuilt && context.Now >= _introducedAt)
            throw new DataDirectoryException($"{description} {node.Name} has no data, so start it {ClaimNote.JoinAdvice}.");
        var isReported = _lastClaim is not null;
        _lastClaim = context.Now;
        if (isReported) return;
        var remedy = core.CanVote ? Remedy : $"To join that cluster, restart {node.Name} with cluster.join or --join.";
        node.View.Problems.Set(new(ProblemKind.OtherCluster, description, remedy));
    }

    private bool IsFoundedByAccident(RaftMessage claim)
    {
        // A sender that has the ID of one of our members belongs to a separate cluster that was started from a copy of the configuration.
        if (node.Storage.IsRebuilt || !core.IsAsFounded || core.Membership.Find(claim.From) is not null) return false;

        // A node that has never been written to has nothing to lose, so it stops regardless of its age.
        var isAlone = core.Membership.Members.Length == 1;
        if (isAlone && node.Storage.RecoveredIndex == 0 && node.View.State.View.Revision <= 1) return true;

        var earlier = claim is Heartbeat { KnownIncarnation: > 0 } heartbeat ? heartbeat.KnownIncarnation : claim.Incarnation;
        if (node.Storage.Incarnation <= earlier) return false;
        var isYoung = Incarnations.GetAge(node.Storage.Incarnation, context.Time) < s_probation;

        // Only a leader's heartbeat proves that the other cluster has a quorum. A single leftover member must not stop several nodes that
        // were bootstrapped again on purpose.
        return isAlone ? claim is Heartbeat || isYoung : claim is Heartbeat && isYoung;
    }

    /// <summary>
    /// Writes the marker file and returns the exception that stops the node. The write is synchronous, so that it precedes the process
    /// exit.
    /// </summary>
    private DataDirectoryException Stop(string sender)
    {
        var text = $"{node.Name} started without data and bootstrapped a new cluster, but the cluster of {sender} counts it as a member.";
        return node.Storage.Claim?.Write(text) ?? new($"{text} Start it {ClaimNote.JoinAdvice}.");
    }
}
