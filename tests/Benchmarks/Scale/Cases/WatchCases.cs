using ActorQuorum.Etcd;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>Watches. The size is their number, or the length of the history that they catch up on. An item is a delivered event.</summary>
internal static class WatchCases
{
    private const int Watches = 500;
    private const int FanOutEvents = 10;

    public static ScaleCase[] All { get; } =
    [
        OneEventEach("watch-keys", key => StoreRange.Of(key)),
        OneEventEach("watch-prefixes", key => StoreRange.StartingWith(key)),
        OneEventEach("watch-ranges", key => StoreRange.Between(key, $"{key}z")),
        new("watch-fan-out", Watches, Via.DotNet | Via.Grpc, async trial =>
        {
            var from = await GetNextRevisionAsync(trial);
            await trial.MeasureAsync(trial.Size * FanOutEvents, async () =>
            {
                var received = await OpenAsync(trial, [.. Enumerable.Repeat(trial.AllKeys, trial.Size)], from, FanOutEvents);
                foreach (var key in trial.CreateKeys(FanOutEvents)) await trial.Store.PutAsync(key, key);
                await received;
            });
        }),
        new("watch-history", 3000, Via.DotNet | Via.Wire, async trial =>
        {
            var from = await GetNextRevisionAsync(trial);
            await trial.FillAsync();

            // Each run has its own range, because a node shares the batches of equal watches for a second, if they are few enough.
            var runs = 0;
            await trial.RepeatAsync(async () =>
                await await OpenAsync(trial, [StoreRange.Between(trial.Prefix, $"{trial.Prefix}z{runs++}")], from, trial.Size));
        }),
        Resume("watch-resume-keys", key => StoreRange.Of(key)),
        Resume("watch-resume-prefixes", key => StoreRange.StartingWith(key)),
    ];

    /// <summary>Opens one watch for each range. The returned task completes when each watch has received its events.</summary>
    public static async Task<Task> OpenAsync(Trial trial, StoreRange[] ranges, long fromRevision, int eventsEach)
    {
        if (Via.DotNet.HasFlag(trial.Via)) return Task.WhenAll(ranges.Select(ReceiveAsync));
        var call = trial.Own(new Watch.WatchClient(trial.Calls).Watch(cancellationToken: trial.Ended));
        var created = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var received = ReceiveAllAsync();
        foreach (var range in ranges.Select(KeyCases.Select))
        {
            var request = new WatchCreateRequest { Key = range.Key, RangeEnd = range.RangeEnd, StartRevision = fromRevision };
            await call.RequestStream.WriteAsync(new() { CreateRequest = request });
        }

        await await Task.WhenAny(created.Task, received);
        return received;

        async Task ReceiveAsync(StoreRange range) => await trial.Store.WatchAsync(range, fromRevision, trial.Ended)
            .SelectMany(changes => changes.Changes).ElementAtAsync(eventsEach - 1);

        async Task ReceiveAllAsync()
        {
            var (watches, events) = (0, 0);
            await foreach (var response in call.ResponseStream.ReadAllAsync(trial.Ended))
            {
                if (response.Canceled) throw new InvalidOperationException(response.CancelReason);
                if (response.Created && ++watches == ranges.Length) created.SetResult();
                events += response.Events.Count;
                if (events == ranges.Length * eventsEach) return;
            }

            throw new InvalidOperationException($"the stream has ended after {events} events");
        }
    }

    private static async Task<long> GetNextRevisionAsync(Trial trial) => await trial.Store.PutAsync("revision", "") + 1;

    private static ScaleCase OneEventEach(string name, Func<string, StoreRange> toRange) =>
        new(name, Watches, Via.DotNet | Via.Grpc, async trial =>
        {
            var (keys, from) = (trial.CreateKeys(trial.Size), await GetNextRevisionAsync(trial));
            await trial.MeasureAsync(trial.Size, async () =>
            {
                var received = await OpenAsync(trial, [.. keys.Select(toRange)], from, eventsEach: 1);
                await trial.FillAsync(keys, trial.CreateValue);
                await received;
            });
        });

    /// <summary>All watches begin in the past, as after a lost connection, and each has missed one of the changes.</summary>
    private static ScaleCase Resume(string name, Func<string, StoreRange> toRange) =>
        new(name, Watches, Via.DotNet | Via.Grpc, async trial =>
        {
            var from = await GetNextRevisionAsync(trial);
            var keys = await trial.FillAsync();
            await trial.MeasureAsync(trial.Size, async () => await await OpenAsync(trial, [.. keys.Select(toRange)], from, eventsEach: 1));
        });
}
