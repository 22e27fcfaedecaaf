using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static ActorQuorum.Etcd.RangeRequest.Types;
using static Google.Protobuf.ByteString;
using LockClient = ActorQuorum.Server.Etcd.Wire.V3Lock.Lock.LockClient;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>
/// Locks and elections. The size is the number of waiters in one queue, unless a case says otherwise. An item is a waiter that joins the
/// queue, acquires the lock and releases it.
/// </summary>
internal static class LockCases
{
    private const int Waiters = 150;

    /// <summary>Acquires a lock for the waiter with this number, and returns the function that releases it.</summary>
    private delegate Task<Func<Task>> Acquire(int waiter);

    public static ScaleCase[] All { get; } =
    [
        Queue("lock-queue", slots: 1, (locks, name, _) => locks.AcquireAsync(name)),
        Queue("lock-readers-writers", slots: 1, (locks, name, random) =>
            random < 0.2 ? locks.AcquireAsync(name) : locks.AcquireReadAsync(name)),
        Queue("lock-semaphore-4", slots: 4, (locks, name, _) => locks.AcquireSemaphoreAsync(name, 4)),
        Queue("lock-semaphore-32", slots: 32, (locks, name, _) => locks.AcquireSemaphoreAsync(name, 32)),

        // The size is the number of different locks that one process holds at once.
        new("lock-many", 300, Via.DotNet, async trial =>
        {
            await using var locks = new QuorumLocks(trial.Store);
            var (names, held) = (trial.CreateKeys(trial.Size), new QuorumLock[trial.Size]);
            await trial.MeasureAsync(trial.Size, async () =>
            {
                await trial.ForEachAsync(names.Index(), async name => held[name.Index] = await locks.AcquireAsync(name.Item));
                await trial.ForEachAsync(held, one => one.ReleaseAsync());
            });
        }),

        // The size is the number of keys that share the prefix of a free lock.
        new("lock-beside-data", 3000, Via.Client, async trial =>
        {
            await trial.FillAsync();
            await using var locks = new QuorumLocks(trial.Store);
            await trial.RepeatAsync(async () => await (await locks.AcquireAsync(trial.Name)).ReleaseAsync(), itemsEach: 1);
        }),
        LeasedQueue("lock-service", Via.Wire, async (trial, lease) =>
        {
            var client = new LockClient(trial.Calls);
            var held = await client.LockAsync(new() { Name = CopyFromUtf8(trial.Name), Lease = lease });
            return async () => await client.UnlockAsync(new() { Key = held.Key });
        }),
        LeasedQueue("lock-etcd-mutex", Via.Grpc, AcquireEtcdMutexAsync),
        LeasedQueue("election-campaign", Via.Grpc, async (trial, lease) =>
        {
            var client = new Election.ElectionClient(trial.Calls);
            var won = await client.CampaignAsync(new() { Name = CopyFromUtf8(trial.Name), Lease = lease });
            return async () => await client.ResignAsync(new() { Leader = won.Leader });
        }),

        // The size is the number of observers, and an item is a notification.
        new("election-observe", 100, Via.Grpc, ObserveAsync),

        // The size is the number of hosts, each of which starts a leader service with its own election.
        new("election-leader-services", 30, Via.Client, trial => trial.MeasureEachAsync(trial.CreateKeys(trial.Size), async name =>
        {
            var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            await trial.StartHostAsync(services => services.AddSingleton(started).AddLeaderHostedService<Leader>(name));
            await started.Task;
        })),
    ];

    /// <summary>Takes the slots, lets <see cref="Trial.Size"/> waiters line up, and then lets each of them pass.</summary>
    private static async Task RunQueueAsync(Trial trial, int slots, Acquire acquire)
    {
        var holders = await Task.WhenAll(Enumerable.Range(0, slots).Select(waiter => acquire(waiter)));
        var waiters = Task.WhenAll(Enumerable.Range(slots, trial.Size).Select(async waiter => await (await acquire(waiter))()));
        await trial.WaitUntilAsync(async () => waiters.IsFaulted || await trial.Store.CountAsync(trial.AllKeys) == slots + trial.Size);
        await Task.WhenAll([.. holders.Select(release => release()), waiters]);
    }

    /// <summary>Creates a case for <see cref="QuorumLocks"/>. Each waiter gets a random number below 1, and the first holders 0.</summary>
    private static ScaleCase Queue(string name, int slots, Func<QuorumLocks, string, double, Task<QuorumLock>> acquire) =>
        new(name, Waiters, Via.DotNet, async trial =>
        {
            await using var locks = new QuorumLocks(trial.Store);
            await trial.MeasureAsync(trial.Size, () => RunQueueAsync(trial, slots, async waiter =>
            {
                var held = await acquire(locks, trial.Name, waiter < slots ? 0 : trial.Random.NextDouble());
                return () => held.ReleaseAsync();
            }));
        });

    /// <summary>Creates a case in which each waiter has its own lease.</summary>
    private static ScaleCase LeasedQueue(string name, Via interfaces, Func<Trial, long, Task<Func<Task>>> acquire) =>
        new(name, Waiters, interfaces, async trial =>
        {
            long[] leases = [await trial.Store.Leases.GrantAsync(TimeSpan.FromHours(1)), .. await LeaseCases.GrantAsync(trial)];
            await trial.MeasureAsync(trial.Size, () => RunQueueAsync(trial, slots: 1, waiter => acquire(trial, leases[waiter])));
        });

    /// <summary>Sends the requests of <c>concurrency.Mutex</c> in etcd's Go client.</summary>
    private static async Task<Func<Task>> AcquireEtcdMutexAsync(Trial trial, long lease)
    {
        var key = CopyFromUtf8($"{trial.Prefix}{lease:x}");
        var owner = new RequestOp { RequestRange = SelectOne(SortOrder.Ascend, maxCreateRevision: 0) };
        var joined = await trial.KV.TxnAsync(new()
        {
            Compare = { StoreCondition.CreatedAt(key, 0) },
            Success = { new RequestOp { RequestPut = new() { Key = key, Lease = lease } }, owner },
            Failure = { new RequestOp { RequestRange = new() { Key = key } }, owner },
        });
        if (joined.Responses[1].ResponseRange.Kvs[0].Key != key)
        {
            while (await trial.KV.RangeAsync(SelectOne(SortOrder.Descend, joined.Header.Revision - 1)) is { Kvs: [var ahead] } found)
            {
                await trial.Store.WatchAsync(StoreRange.Of(ahead.Key.Memory), found.Header.Revision, trial.Ended)
                    .FirstAsync(changes => changes.Changes[0].IsDelete);
            }

            await trial.KV.RangeAsync(new() { Key = key });
        }

        return async () => await trial.KV.DeleteRangeAsync(new() { Key = key });

        RangeRequest SelectOne(SortOrder order, long maxCreateRevision) => new(KeyCases.Select(trial.AllKeys))
        {
            Limit = 1, SortTarget = SortTarget.Create, SortOrder = order, MaxCreateRevision = maxCreateRevision,
        };
    }

    private static async Task ObserveAsync(Trial trial)
    {
        const int Values = 10;
        var (client, name) = (new Election.ElectionClient(trial.Calls), CopyFromUtf8(trial.Name));
        var won = await client.CampaignAsync(new() { Name = name, Lease = await trial.Store.Leases.GrantAsync(TimeSpan.FromHours(1)) });
        await trial.MeasureAsync(trial.Size * Values, async () =>
        {
            var streams = Array.ConvertAll(new int[trial.Size], _ => trial.Own(client.Observe(new() { Name = name })).ResponseStream);
            for (var value = 0; value < Values; value++)
            {
                if (value > 0) await client.ProclaimAsync(new() { Leader = won.Leader, Value = CopyFromUtf8(trial.CreateValue()) });
                await Task.WhenAll(streams.Select(stream => stream.MoveNext(trial.Ended)));
            }
        });
    }

    private sealed class Leader(TaskCompletionSource started) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            started.TrySetResult();
            return Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
