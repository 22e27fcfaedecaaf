using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Grpc.Core;
using static ActorQuorum.Benchmarks.Scale.Trial;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>Leases. The size is their number, or the number of keys that are attached to one.</summary>
internal static class LeaseCases
{
    private const int Leases = 500;
    private static readonly TimeSpan s_longTtl = TimeSpan.FromHours(1);

    public static ScaleCase[] All { get; } =
    [
        new("lease-grant", Leases, Via.DotNet, trial => trial.MeasureAsync(trial.Size, () => GrantAsync(trial))),
        new("lease-grant", Leases, Via.Wire, trial => trial.MeasureEachAsync(
            new int[trial.Size], async _ => await trial.Leases.LeaseGrantAsync(new() { TTL = (long)s_longTtl.TotalSeconds }))),
        new("lease-keep-alive", Leases, Via.DotNet, async trial =>
            await trial.SampleAsync(await GrantAsync(trial), id => trial.Store.Leases.KeepAliveAsync(id))),
        new("lease-keep-alive", Leases, Via.Grpc, async trial =>
        {
            var ids = await GrantAsync(trial);
            using var call = trial.Leases.LeaseKeepAlive();
            await trial.RepeatAsync(async () =>
            {
                var renewed = call.ResponseStream.ReadAllAsync().Take(ids.Length).CountAsync(response => response.TTL > 0);
                foreach (var id in ids) await call.RequestStream.WriteAsync(new() { ID = id });
                Check(await renewed, ids.Length);
            });
        }),
        new("lease-keep-alive", Leases, Via.Json, async trial => await trial.SampleAsync(await GrantAsync(trial), async id =>
        {
            using var call = trial.Leases.LeaseKeepAlive();
            await call.RequestStream.WriteAsync(new() { ID = id });
            Check(await call.ResponseStream.ReadAllAsync().CountAsync(response => response.TTL > 0), 1);
        })),
        new("lease-hold", Leases, Via.DotNet, trial => trial.MeasureAsync(trial.Size, async () =>
        {
            var held = new HeldLease?[trial.Size];
            try
            {
                await trial.ForEachAsync(
                    Enumerable.Range(0, trial.Size), async i => held[i] = await trial.Store.Leases.HoldAsync(s_longTtl, trial.Ended));
            }
            finally
            {
                // Also after the time limit, because the renewals would otherwise slow all later cases.
                await Parallel.ForEachAsync(
                    held.OfType<HeldLease>(), new ParallelOptions { MaxDegreeOfParallelism = 256 }, (lease, _) => lease.DisposeAsync());
            }
        })),
        new("lease-list", Leases, Via.Wire, async trial =>
        {
            await GrantAsync(trial);
            await trial.RepeatAsync(async () => await trial.Leases.LeaseLeasesAsync(new()));
        }),
        new("lease-revoke", Leases, Via.Grpc, async trial => await trial.MeasureEachAsync(
            await GrantWithKeysAsync(trial), async id => await trial.Leases.LeaseRevokeAsync(new() { ID = id }))),
        new("lease-expire", 200, Via.Grpc, trial => trial.MeasureAsync(trial.Size, async () =>
        {
            var received = await WatchCases.OpenAsync(trial, [trial.AllKeys], fromRevision: 0, eventsEach: 2 * trial.Size);
            await GrantWithKeysAsync(trial, TimeSpan.FromSeconds(2));
            await received;
        })),
        new("lease-list-keys", 3000, Via.Grpc, async trial =>
        {
            var request = new LeaseTimeToLiveRequest { ID = await trial.Store.Leases.GrantAsync(s_longTtl), Keys = true };
            await trial.FillAsync(request.ID);
            await trial.RepeatAsync(async () => Check((await trial.Leases.LeaseTimeToLiveAsync(request)).Keys.Count, trial.Size));
        }),
        new("lease-revoke-keys", 3000, Via.DotNet, async trial =>
        {
            var id = await trial.Store.Leases.GrantAsync(s_longTtl);
            await trial.FillAsync(id);
            await trial.MeasureAsync(trial.Size, () => trial.Store.Leases.RevokeAsync(id));
            Check(await trial.Store.CountAsync(trial.AllKeys), 0);
        }),
    ];

    /// <summary>Grants <see cref="Trial.Size"/> leases that outlast the trial.</summary>
    public static async Task<long[]> GrantAsync(Trial trial)
    {
        var ids = new long[trial.Size];
        await trial.ForEachAsync(Enumerable.Range(0, trial.Size), async i => ids[i] = await trial.Store.Leases.GrantAsync(s_longTtl));
        return ids;
    }

    /// <summary>Grants <see cref="Trial.Size"/> leases, each with one key.</summary>
    public static async Task<long[]> GrantWithKeysAsync(Trial trial, TimeSpan? timeToLive = null)
    {
        var ids = new long[trial.Size];
        await trial.ForEachAsync(trial.CreateKeys(trial.Size).Index(), async key =>
        {
            ids[key.Index] = await trial.Store.Leases.GrantAsync(timeToLive ?? s_longTtl);
            await trial.Store.PutAsync(key.Item, "", ids[key.Index]);
        });
        return ids;
    }
}
