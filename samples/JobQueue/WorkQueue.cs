using ActorQuorum;
using ActorQuorum.Stores;

namespace JobQueue;

// A job is the key queue/jobs/ID, and its worker holds queue/claims/ID. It ends as results/ID, or as failures/ID with an error message.
internal class WorkQueue<TJob, TResult>(QuorumStore store, JsonStore<TJob> jobs, JsonStore<TResult> results, TimeProvider time)
    where TJob : notnull
    where TResult : notnull
{
    // Does nothing if the ID is waiting or has ended, so it is safe to retry after any error.
    public Task EnqueueAsync(string id, TJob job) => store.CommitAsync(new StoreTransaction()
        .WhenMissing($"queue/jobs/{id}").WhenMissing($"results/{id}").WhenMissing($"failures/{id}")
        .Put($"queue/jobs/{id}", jobs.Serialize(job)));

    // Runs one job at a time, until it is cancelled.
    public async Task WorkAsync(Func<TJob, CancellationToken, Task<TResult>> run, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                // Disposing the lease frees its claim, even one that was written although its response was lost.
                await using var lease = await store.Leases.HoldAsync(TimeSpan.FromSeconds(10), stop);
                using var working = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost, stop);
                await foreach (var (_, changes) in store.ListAndWatchAsync(StoreRange.StartingWith("queue/"), working.Token))
                {
                    // A job can be claimed when it is new, and when its claim has disappeared.
                    foreach (var change in changes.Where(change => change.Entry?.Lease is null or 0))
                        await TryRunAsync(change.Key.ToString().Split('/', 3)[^1], run, lease, working.Token);
                }
            }
            catch (Exception e) when (e is OperationCanceledException or QuorumException { IsTransient: true }
                or QuorumException { IsLeaseNotFound: true })
            {
                // Start again with a new lease. If the worker is stopping, the delay throws.
                await Task.Delay(TimeSpan.FromSeconds(1), time, stop);
            }
        }
    }

    // The fence: a worker that has lost its claim cannot end the job, however late its request arrives.
    protected virtual StoreTransaction WhileClaimed(HeldLease lease, string claim) => new StoreTransaction().When(lease.StillHolds(claim));

    private async Task TryRunAsync(string id, Func<TJob, CancellationToken, Task<TResult>> run, HeldLease lease, CancellationToken working)
    {
        if (await jobs.GetAsync($"queue/jobs/{id}", cancellationToken: working) is not { } job) return;
        var claim = $"queue/claims/{id}";
        var claiming = new StoreTransaction().WhenUnchanged(job.Key, job.Raw.ModRevision).WhenMissing(claim).Put(claim, "", lease.Id);
        if (!(await store.CommitAsync(claiming, working)).IsCommitted) return;

        var ending = WhileClaimed(lease, claim).Delete(job.Key).Delete(claim);
        try
        {
            ending.Put($"results/{id}", results.Serialize(await run(job.Value, working)));
        }
        catch (Exception e) when (!working.IsCancellationRequested && e is not QuorumException { IsTransient: true })
        {
            ending.Put($"failures/{id}", e.Message);
        }

        await store.CommitAsync(ending, CancellationToken.None);
    }
}
