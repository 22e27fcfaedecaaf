using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Sockets;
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
internal sealed class ForeignClusterMonitor(ActorHost host, Replica replica, RaftCore core)
{
    private const string Remedy = "If the other cluster is obsolete, stop its nodes. "
        + "Otherwise remove this member from that cluster, or correct the member's address there (docs/reference/recovery.md).";

    /// <summary>
    /// A cluster older than this is presumed intentional: a claim then more likely comes from a forgotten machine that has returned.
    /// </summary>
    private static readonly TimeSpan s_maxAccidentAge = TimeSpan.FromHours(1);

    /// <summary>How long the problem stays reported after the last claim, in addition to two election timeouts.</summary>
    private static readonly TimeSpan s_problemTime = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The end of the startup grace period. Until then, a claim does not stop a node that is still waiting for its other initial members,
    /// because they may yet respond.
    /// </summary>
    private readonly TimeSpan _gracePeriodEnd = host.Now + TimeSpan.FromSeconds(2);

    private TimeSpan? _lastClaim;

    /// <summary>The member ID that this node has in a cluster to which etcdctl has added it, which is computed without a name.</summary>
    private MemberId UnnamedId => ClusterIdentity.ComputeMemberId(replica.Options.ClusterName, "", replica.View.Status.Self.PeerAddress);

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
        if (foreign.Header.ClusterId != replica.Storage.ClusterId || core.IsFromOtherCluster(message))
            OnClaim(message, PeerMessageValidator.NameOf(foreign.Header));
    }

    /// <summary>Checks a caller whose certificate was rejected. Such a caller is not trusted, so its claim never stops this node.</summary>
    public void OnRejected(RejectedCaller caller)
    {
        var announcement = caller.Announcement;
        if (announcement.ClusterId != replica.Storage.ClusterId && announcement.Members.Contains(replica.Self))
            Report(Describe($"The node at {caller.Host}"));
    }

    public void Tick()
    {
        if (_lastClaim is null || host.Now - _lastClaim < s_problemTime + 2 * replica.Options.Election.Timeout) return;
        _lastClaim = null;
        replica.View.Problems.Clear(ProblemKind.OtherCluster);
    }

    private void OnClaim(RaftMessage claim, string sender)
    {
        if (WasBootstrappedByAccident(claim)) throw Stop(sender);
        var description = Describe(sender);

        // This node would wait forever for the other initial members, and serve serializable reads from an empty store. Stop it while its
        // data directory can still join the other cluster.
        if (claim is Heartbeat && !core.UnknownFounders.IsEmpty && !replica.Storage.IsRebuilt && host.Now >= _gracePeriodEnd)
            throw new DataDirectoryException($"{description} {replica.Name} has no data, so start it {ForeignClusterMarker.JoinAdvice}.");
        Report(description);
    }

    private string Describe(string sender) => $"{sender} belongs to another cluster, which counts {replica.Name} as a member.";

    private void Report(string description)
    {
        var isReported = _lastClaim is not null;
        _lastClaim = host.Now;
        if (isReported) return;
        var remedy = core.CanVote ? Remedy : $"To join that cluster, restart {replica.Name} with cluster.join or --join.";
        replica.View.Problems.Set(new(ProblemKind.OtherCluster, description, remedy));
    }

    private bool WasBootstrappedByAccident(RaftMessage claim)
    {
        // An accidental cluster still has its initial membership, and was not created by a restore or a recovery (IsRebuilt). Nor is it an
        // accident if the sender has the ID of one of our members: someone then started a second cluster from a copy of our configuration.
        if (replica.Storage.IsRebuilt || !core.IsAsFounded || core.Membership.Find(claim.From) is not null) return false;

        // A single-member cluster that has never been written to has nothing to lose, so it stops regardless of its age.
        var isAlone = core.Membership.Members.Length == 1;
        if (isAlone && replica.Storage.RecoveredIndex == 0 && replica.View.State.View.Revision <= 1) return true;

        // An incarnation identifies a data directory, and increases with its creation time. This node is the accident only if its directory
        // is newer than the one that the other cluster knows.
        var claimedIncarnation = claim is Heartbeat { KnownIncarnation: > 0 } heartbeat ? heartbeat.KnownIncarnation : claim.Incarnation;
        if (replica.Storage.Incarnation <= claimedIncarnation) return false;
        var isYoung = Incarnations.GetAge(replica.Storage.Incarnation, host.Time) < s_maxAccidentAge;

        // A heartbeat proves that the other cluster has a leader, and so a quorum. A cluster of several members stops only if it is young
        // and gets a heartbeat, so that one leftover machine cannot stop a cluster that was recreated on purpose. For a single member,
        // either sign is enough.
        return isAlone ? claim is Heartbeat || isYoung : claim is Heartbeat && isYoung;
    }

    /// <summary>
    /// Writes the marker file and returns the exception that stops the node. The write is synchronous, so that it precedes the process
    /// exit.
    /// </summary>
    private DataDirectoryException Stop(string sender)
    {
        var text =
            $"{replica.Name} started without data and bootstrapped a new cluster, but the cluster of {sender} counts it as a member.";
        return replica.Storage.ForeignCluster?.Write(text) ?? new($"{text} Start it {ForeignClusterMarker.JoinAdvice}.");
    }
}
