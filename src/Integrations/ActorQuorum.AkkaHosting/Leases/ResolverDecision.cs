using ActorQuorum.AkkaHosting.Membership;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using Akka.Cluster;
using Akka.Coordination;

namespace ActorQuorum.AkkaHosting.Leases;

/// <summary>Makes the decision of Akka's split-brain resolver permanent, on behalf of <see cref="QuorumLease"/>.</summary>
/// <remarks>
/// The resolver downs the unreachable members as soon as it has its lease, and relies on the other side of the partition being denied the
/// lease. A lock alone cannot guarantee that, because it can expire or be released. The lease is therefore granted in three steps:
/// <list type="number">
/// <item>Check that this member is not recorded in the store as removed.</item>
/// <item>Acquire the lock.</item>
/// <item>Record the unreachable members as removed, so that they can never get the lease.</item>
/// </list>
/// </remarks>
/// <param name="membership">The membership of the resolver's actor system.</param>
/// <param name="timeout">How long to retry while ActorQuorum does not respond.</param>
internal sealed class ResolverDecision(ClusterMembership membership, TimeSpan timeout)
{
    private const int MaxAttempts = 3;
    private readonly Backoff _retries = Backoff.Quick();

    // A downed member gossips its status for up to five seconds before it shuts down.
    private static readonly TimeSpan s_shutdownTimeout = TimeSpan.FromSeconds(10);

    private UniqueAddress[] _unreachableAtDecision = [];

    /// <summary>
    /// Returns whether this member is still in the cluster and all unreachable members are already recorded as removed. It also remembers
    /// those members for <see cref="AcquireAsync"/>. The resolver checks its lease at the moment it decides whom to down, but may request
    /// the lease seconds later, and then downs those members even if they have become reachable again.
    /// </summary>
    public bool CheckRecorded()
    {
        var unreachable = GetUnreachable();
        Volatile.Write(ref _unreachableAtDecision, unreachable);
        return !membership.IsRemoved && unreachable.All(membership.IsRecorded);
    }

    /// <summary>Acquires the lock and records the decision.</summary>
    /// <param name="acquireLock">Returns the lock, or null if it is denied. It is called again if the lock is lost too early.</param>
    /// <param name="release">Cancelled when the lease is released.</param>
    /// <returns>Whether this side of the partition survives. If not, the caller must release the lock.</returns>
    /// <exception cref="LeaseTimeoutException">ActorQuorum did not respond in time. The caller must release the lock.</exception>
    public async Task<bool> AcquireAsync(Func<Task<QuorumLock?>> acquireLock, CancellationToken release)
    {
        UniqueAddress[] losers = [.. Interlocked.Exchange(ref _unreachableAtDecision, []).Union(GetUnreachable())];

        // Deny the lease to a member that is still joining. It acts as the resolver only if its side of the partition has no full member.
        // The other side may never have heard of it, and so may have won without recording it as removed.
        if (losers.Length > 0 && membership.Cluster.SelfMember.Status is MemberStatus.Joining or MemberStatus.WeaklyUp) return false;
        try
        {
            // Recording nobody only checks that this member has not been removed.
            if (!await TryRecordAsync([], release).ConfigureAwait(false)) return false;
            for (var attempt = 0; attempt < MaxAttempts; attempt++)
            {
                if (await acquireLock().ConfigureAwait(false) is not { } heldLock) return false;
                if (heldLock.IsHeld && !await TryRecordAsync(losers, release).ConfigureAwait(false)) return false;
                if (heldLock.IsHeld) return true;
            }
        }
        catch (OperationCanceledException) when (release.IsCancellationRequested)
        {
            return false;
        }

        throw new LeaseTimeoutException($"the split-brain resolver lost its lease {MaxAttempts} times, because ActorQuorum is too slow");
    }

    /// <summary>
    /// Delays the denial of the lease until this member has shut down, if this member is recorded as removed but can still reach a member
    /// that is not. A resolver that is denied its lease downs every member that it can reach, and in a partial partition that would include
    /// members of the surviving side.
    /// </summary>
    public async Task DelayDenialAsync(CancellationToken release)
    {
        var cluster = membership.Cluster;
        var state = cluster.State;
        if (!membership.IsRecorded(cluster.SelfUniqueAddress)
            || state.Members.Except(state.Unreachable).All(member => membership.IsRecorded(member.UniqueAddress)))
            return;
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.RegisterOnMemberRemoved(() => stopped.TrySetResult());
        await stopped.Task.WaitAsync(s_shutdownTimeout, release).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private UniqueAddress[] GetUnreachable()
    {
        var cluster = membership.Cluster;
        return [.. cluster.State.Unreachable.Select(member => member.UniqueAddress).Where(member => member != cluster.SelfUniqueAddress)];
    }

    private async Task<bool> TryRecordAsync(UniqueAddress[] losers, CancellationToken release)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(release);
        deadline.CancelAfter(timeout);
        while (!membership.IsRemoved)
        {
            try
            {
                return await membership.TryRecordAsync(losers, deadline.Token).ConfigureAwait(false);
            }
            catch (QuorumException) when (!deadline.IsCancellationRequested)
            {
                await Task.Delay(_retries.Next(), CancellationToken.None).ConfigureAwait(false);
            }
            catch (Exception error) when (error is QuorumException or OperationCanceledException)
            {
                release.ThrowIfCancellationRequested();
                throw new LeaseTimeoutException(
                    $"ActorQuorum did not respond within {timeout.TotalSeconds} s, so the split-brain resolver did not get its lease",
                    error);
            }
        }

        return false;
    }
}
