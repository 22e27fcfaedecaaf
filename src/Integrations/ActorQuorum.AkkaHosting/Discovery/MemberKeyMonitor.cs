using ActorQuorum.AkkaHosting.Membership;
using ActorQuorum.Stores;
using Akka.Cluster;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>
/// Runs after <see cref="ClusterFormation"/> has joined an Akka.Cluster. It publishes this member as a contact point for joining, and downs
/// the member if its key in the store is deleted or cannot be renewed, because a second cluster could then form.
/// </summary>
/// <param name="cluster">The cluster extension.</param>
/// <param name="keys">The keys of the cluster's processes.</param>
/// <param name="lease">The lease of this member's key.</param>
/// <param name="contact">The member through which this member joined, or null if this member bootstrapped the cluster.</param>
internal sealed class MemberKeyMonitor(Cluster cluster, MemberKeys keys, RenewedLease lease, Contact? contact)
{
    private static readonly TimeSpan s_checkInterval = TimeSpan.FromSeconds(1);

    private readonly ClusterMembership _membership = ClusterMembership.For(cluster.System);
    private bool _isPublished;
    private int _isDowned;

    /// <summary>Runs until the cluster extension has stopped.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // The lease is "at risk" once its renewal is overdue, which is shortly before the key can expire.
        _membership.RemoveWhen(() => lease.WasAtRisk);
        lease.AtRisk.UnsafeRegister(_ => Down($"its key in ActorQuorum could not be renewed ({lease.Reason})"), null);
        while (!cluster.IsTerminated)
        {
            try
            {
                if (await FindProblemAsync(cancellationToken).ConfigureAwait(false) is { } problem) Down(problem);
            }
            catch (QuorumException error)
            {
                cluster.System.Log.Debug("Could not check this member's key in ActorQuorum, retrying: {0}", error.Message);
            }

            await Task.Delay(s_checkInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Publishes this member as a contact point on the first call. Returns the reason why the member must be downed, or null.
    /// </summary>
    private async Task<string?> FindProblemAsync(CancellationToken cancellationToken)
    {
        if (!_isPublished)
        {
            var deleted = $"its key {keys.GetKey(lease.Id)} was deleted from ActorQuorum";
            if (!await keys.TryMarkJoinedAsync(lease.Id, cancellationToken).ConfigureAwait(false)) return deleted;
            _isPublished = true;
            keys.Monitor(lease, onLost: () => Down(deleted));
        }

        // Report a problem if this member is still joining and its contact's key has disappeared. The contact may have stopped before it
        // told the other members about this one, and they would then ignore it forever. The status is checked a second time, because the
        // join may have completed during the read.
        return contact is not null && IsJoining() && !await keys.ExistsAsync(contact.Key, cancellationToken).ConfigureAwait(false)
            && IsJoining()
                ? $"the member {contact.Address} ended before the join was complete"
                : null;
    }

    private bool IsJoining() => cluster.SelfMember.Status == MemberStatus.Joining;

    private void Down(string reason)
    {
        _membership.MarkRemoved();
        if (cluster.IsTerminated || Interlocked.Exchange(ref _isDowned, 1) != 0) return;
        cluster.System.Log.Error("Downing {0}, because {1}. Restart the process to join again", cluster.SelfAddress, reason);
        cluster.Down(cluster.SelfAddress);
    }
}
