using ActorQuorum.Cli.Client;
using ActorQuorum.Locks;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Stores;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>
/// A plain put and get beside many of something else that does not concern them. The size is the number of those neighbors.
/// <see cref="UserCases"/> and <see cref="JournalCases"/> have further cases of this kind.
/// </summary>
internal static class NeighborCases
{
    public static ScaleCase[] All { get; } =
    [
        Beside("beside-watches", 1000, trial => WatchCases.OpenAsync(
            trial, [.. trial.CreateKeys(trial.Size).Select(key => StoreRange.Between(key, $"{key}z"))], fromRevision: 0, eventsEach: 1)),
        Beside("beside-watch-streams", 150, trial => trial.ForEachAsync(
            trial.CreateKeys(trial.Size), key => WatchCases.OpenAsync(trial, [StoreRange.StartingWith(key)], 0, eventsEach: 1))),
        Beside("beside-leases", 1000, trial => LeaseCases.GrantWithKeysAsync(trial)),
        Beside("beside-connections", 150, ConnectAsync),
        Beside("beside-waiters", 300, async trial =>
        {
            var (holder, standby) = (trial.Own(new QuorumLocks(trial.Store)), trial.Own(new QuorumLocks(trial.Store)));
            var names = trial.CreateKeys(trial.Size);
            await trial.ForEachAsync(names, name => holder.AcquireAsync(name));
            foreach (var name in names) _ = standby.AcquireAsync(name, trial.Ended);
            await trial.WaitUntilAsync(async () => await trial.Store.CountAsync(trial.AllKeys) == 2 * trial.Size);
        }),

        // An item is a new connection that stays open, with its first request.
        new("connect", 150, Via.Grpc, trial => trial.MeasureAsync(trial.Size, () => ConnectAsync(trial))),
    ];

    public static ScaleCase Beside(string name, int size, Func<Trial, Task> addNeighbors) => new(name, size, Via.Grpc, async trial =>
    {
        await addNeighbors(trial);
        await MeasurePutsAndGetsAsync(trial, trial.Connect().KV, [.. trial.CreateKeys(100).Select(key => $"{key}~")]);
    });

    /// <summary>An item is a put and a get. There are few callers, so that a cost for each group commit shows too.</summary>
    public static async Task MeasurePutsAndGetsAsync(Trial trial, KV.KVClient client, string[] keys)
    {
        // The first request opens the connection, and may have to log in.
        await PutAndGetAsync(keys[0]);
        await trial.SampleAsync(keys, PutAndGetAsync, callers: 4);

        async Task PutAndGetAsync(string key)
        {
            await KeyCases.PutAsync(client, key);
            await KeyCases.GetAsync(client, key);
        }
    }

    private static Task ConnectAsync(Trial trial) =>
        trial.ForEachAsync(new int[trial.Size], async _ => await trial.Connect().KV.RangeAsync(KeyCases.Select(trial.AllKeys)));
}
