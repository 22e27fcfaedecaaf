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
/// Acts when another cluster counts this node as a member. It stops a node that has founded its own cluster by accident. Any other node
/// only reports a problem, because the mistake can be the sender's (docs/internals/protocols.md, "A second cluster").
/// </summary>
internal sealed class ClaimWatch(ActorHost context, Replica node, RaftCore core)
{
    private const string Remedy = "If the other cluster is obsolete, stop its nodes. "
        + "Otherwise remove this member from that cluster, or correct the member's address there (docs/reference/recovery.md).";

    /// <summary>After this time, a forgotten machine that returns is more likely than an accident that nobody has noticed.</summary>
    private static readonly TimeSpan s_probation = TimeSpan.FromHours(1);

    private static readonly TimeSpan s_problemTime = TimeSpan.FromSeconds(10);

    /// <summary>Until then, the node's own cluster may still answer its introduction.</summary>
    private readonly TimeSpan _introducedAt = context.Now + TimeSpan.FromSeconds(2);

    private TimeSpan? _lastClaim;

    /// <summary>The id that this node has in a cluster to which etcdctl has added it.</summary>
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

        // This node would wait for ever, and answer serializable reads from an empty store. Its directory can still join.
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
        // A sender with the name of a member belongs to a separate cluster from a copied configuration.
        if (node.Storage.IsRebuilt || !core.IsAsFounded || core.Membership.Find(claim.From) is not null) return false;

        // A node that nobody has used yet has nothing to lose, so this case needs no clock.
        var isAlone = core.Membership.Members.Length == 1;
        if (isAlone && node.Storage.RecoveredIndex == 0 && node.View.State.View.Revision <= 1) return true;

        var earlier = claim is Heartbeat { KnownIncarnation: > 0 } heartbeat ? heartbeat.KnownIncarnation : claim.Incarnation;
        if (node.Storage.Incarnation <= earlier) return false;
        var isYoung = Incarnations.GetAge(node.Storage.Incarnation, context.Time) < s_probation;

        // Only a leader speaks for a quorum. One leftover member must not stop several that were founded again on purpose.
        return isAlone ? claim is Heartbeat || isYoung : claim is Heartbeat && isYoung;
    }

    /// <summary>The note is written on the actor's thread, so that it exists before the process can end.</summary>
    private DataDirectoryException Stop(string sender)
    {
        var text = $"{node.Name} started without data and bootstrapped a new cluster, but the cluster of {sender} counts it as a member.";
        return node.Storage.Claim?.Write(text) ?? new($"{text} Start it {ClaimNote.JoinAdvice}.");
    }
}
