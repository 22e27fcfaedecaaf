using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Runs the work of a <see cref="LeaderService{T}"/> that has no name while the embedded node is the Raft leader, with the Raft term.
/// </summary>
/// <remarks>
/// A replica with a client runs the same service under a lock, and is told to use <paramref name="derivedName"/> for it. That lock does not
/// exclude the Raft leader, so the leader watches the lock and suspends its own instance for as long as the lock is held.
/// </remarks>
internal sealed class RaftLeadership(IEmbeddedNode node, string derivedName, ILogger log)
{
    private readonly QuorumStore _store = new(node);
    private readonly ByteString _name = ByteString.CopyFromUtf8(derivedName);

    public Task RunAsync(Func<LeaderTerm, CancellationToken, Task> work, CancellationToken stop) =>
        node.WhileLeadingAsync((term, leading) => LeadAsync(work, term, leading), RenewedLease.DefaultMaxStall, stop);

    private async Task LeadAsync(Func<LeaderTerm, CancellationToken, Task> work, LeaderTerm term, CancellationToken leading)
    {
        var fence = new RaftTermFence(node, term.Number);
        await FenceOffPredecessorAsync(fence, leading).ConfigureAwait(false);
        while (true)
        {
            await WaitForLockAsync(isHeld: false, leading).ConfigureAwait(false);
            using var running = CancellationTokenSource.CreateLinkedTokenSource(leading);
            var taken = WaitForLockAsync(isHeld: true, running.Token);
            var working = work(term with { StillHeld = fence.Condition }, running.Token);
            await Task.WhenAny(working, taken).ConfigureAwait(false);
            await running.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // The work logs its own errors.
            await Task.WhenAll(working, taken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!taken.IsCompletedSuccessfully) return;
        }
    }

    private async Task FenceOffPredecessorAsync(RaftTermFence fence, CancellationToken cancellationToken)
    {
        var backoff = Backoff.Patient();
        var hasLogged = false;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                await fence.DeleteOtherMarkerAsync(cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (QuorumException error)
            {
                if (!error.IsTransient && !hasLogged)
                {
                    hasLogged = true;
                    log.LogWarning("Cannot start the leader service yet, and will retry: {Reason}", error.Message);
                }

                await backoff.PauseAsync(cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private async Task WaitForLockAsync(bool isHeld, CancellationToken cancellationToken)
    {
        var backoff = Backoff.Patient();
        var hasLogged = false;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                var (holder, _, revision) =
                    await new LockQueueScanner(_store).FindFirstAsync(_name, cancellationToken).ConfigureAwait(false);
                if ((holder is not null) == isHeld) return;
                if (holder is not null && !hasLogged)
                {
                    hasLogged = true;
                    log.LogError(
                        "The Raft leader does not run its leader service, because another replica runs that service under a lock. "
                        + "Pass the name {Lock} to AddLeaderHostedService on every replica",
                        derivedName);
                }

                await _store.WatchAsync(new StoreWatchRequest(LockQueueScanner.GetKeys(_name), revision + 1), cancellationToken)
                    .AnyAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (Exception e) when (e is QuorumException or CompactedException)
            {
                await backoff.PauseAsync(cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
