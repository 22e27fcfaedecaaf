using ActorQuorum.AkkaHosting.Membership;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using Akka.Cluster;
using Akka.Coordination;

namespace ActorQuorum.AkkaHosting.Leases;

/// <summary>
/// Makes the split-brain resolver's decision permanent. The resolver downs the unreachable members as soon as it has its lease, and relies
/// on the other side being refused. But a lock can expire or be released. So the resolver gets the lease only after the unreachable
/// members are recorded in the store, and a recorded member never gets it.
/// </summary>
/// <param name="membership">The membership of the resolver's actor system.</param>
/// <param name="timeout">How long to retry while the quorum does not answer.</param>
internal sealed class ResolverDecision(ClusterMembership membership, TimeSpan timeout)
{
    private const int MaxAttempts = 3;
    private readonly Backoff _retries = Backoff.Quick();

    // A downed member spreads the news for up to five seconds before it shuts down.
    private static readonly TimeSpan s_shutdownTimeout = TimeSpan.FromSeconds(10);

    private UniqueAddress[] _unreachableAtDecision = [];

    /// <summary>
    /// Returns whether the unreachable members are already recorded, and remembers them for <see cref="AcquireAsync"/>. The resolver
    /// checks its lease when it decides. It may request the lease seconds later, and then downs these members even if they are back.
    /// </summary>
    public bool CheckRecorded()
    {
        var unreachable = GetUnreachable();
        Volatile.Write(ref _unreachableAtDecision, unreachable);
        return !membership.IsRemoved && unreachable.All(membership.IsRecorded);
    }

    /// <summary>Acquires the lock and records the decision. The lock excludes resolvers of releases that do not read the record.</summary>
    /// <param name="acquireLock">Returns the lock, or null if it is refused. It is called again if the lock is lost too early.</param>
    /// <param name="release">Cancelled when the lease is released.</param>
    /// <returns>Whether this side of the partition survives. If not, the caller must release the lock.</returns>
    /// <exception cref="LeaseTimeoutException">The quorum did not answer in time. The caller must release the lock.</exception>
    public async Task<bool> AcquireAsync(Func<Task<QuorumLock?>> acquireLock, CancellationToken release)
    {
        UniqueAddress[] losers = [.. Interlocked.Exchange(ref _unreachableAtDecision, []).Union(GetUnreachable())];

        // The resolver runs on a joining member only if no full member is on its side. The other side may not know this member,
        // so the record cannot tell whether that side has already won.
        if (losers.Length > 0 && membership.Cluster.SelfMember.Status is MemberStatus.Joining or MemberStatus.WeaklyUp) return false;
        try
        {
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
    /// A refused resolver downs all members that it can reach. If only some links are broken, that includes survivors. In this case,
    /// the refusal must wait until this member has shut down.
    /// </summary>
    public async Task DelayRefusalAsync(CancellationToken release)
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
