using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Server.Dashboard.Wire;
using Grpc.Core;
using static ActorQuorum.Server.Dashboard.Wire.Locks;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>
/// The requests that the scripts of the web page send. An item is one refresh of a view, which shows only a part of the store. The size is
/// the number of keys, leases or waiters in the store.
/// </summary>
internal static class PageCases
{
    private const int PageSize = 200;

    public static ScaleCase[] All { get; } =
    [
        new("page-overview", 500, Via.Page, async trial =>
        {
            await LeaseCases.GrantWithKeysAsync(trial);
            await MeasureRefreshesAsync(trial, async () =>
            {
                using var call = new Overview.OverviewClient(trial.Calls).Watch(new() { History = true });
                await call.ResponseStream.MoveNext();
            });
        }) { RunsOnEtcd = false },

        // keys/store.js
        new("page-keys", 3000, Via.Page, async trial =>
        {
            await trial.FillAsync();
            var request = new RangeRequest(KeyCases.Select(trial.AllKeys)) { Limit = PageSize, KeysOnly = true, Serializable = true };
            await MeasureRefreshesAsync(trial, async () => await trial.KV.RangeAsync(request));
        }),

        // keys/locks.js
        new("page-leases", 500, Via.Page, async trial =>
        {
            await LeaseCases.GrantWithKeysAsync(trial);
            await MeasureRefreshesAsync(trial, () => ReadLeasesAsync(trial));
        }),

        // An item is a waiter here, because the node reads every leased key to find the locks.
        new("page-locks", 200, Via.Page, async trial =>
        {
            var locks = trial.Own(new QuorumLocks(trial.Store));
            for (var waiter = 0; waiter < trial.Size; waiter++) _ = locks.AcquireAsync(trial.Name, trial.Ended);
            await trial.WaitUntilAsync(async () => await trial.Store.CountAsync(trial.AllKeys) == trial.Size);
            await trial.RepeatAsync(async () => await new LocksClient(trial.Calls).ListAsync(new()));
        }) { RunsOnEtcd = false },
    ];

    private static Task MeasureRefreshesAsync(Trial trial, Func<Task> refresh) => trial.RepeatAsync(refresh, itemsEach: 1);

    private static async Task ReadLeasesAsync(Trial trial) => await trial.ForEachAsync(
        (await trial.Leases.LeaseLeasesAsync(new())).Leases.Take(PageSize),
        async lease => await trial.Leases.LeaseTimeToLiveAsync(new() { ID = lease.ID, Keys = true }),
        callers: 4);
}
