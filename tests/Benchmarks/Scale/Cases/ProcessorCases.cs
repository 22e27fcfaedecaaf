using System.Globalization;
using ActorQuorum.Stores;
using static ActorQuorum.Benchmarks.Scale.Trial;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>Processors. The size is the number of waiting commands, or of the keys that one command reads or writes.</summary>
internal static class ProcessorCases
{
    public static ScaleCase[] All { get; } =
    [
        Create("processor-callers", 500, trial =>
        {
            var keys = trial.CreateKeys(trial.Size);
            return trial.RepeatAsync(() => Task.WhenAll(keys.Select(key => trial.Store.EnqueueAsync("write", key))));
        }),
        Create("processor-writes", 2000, trial =>
        {
            var keys = string.Join(' ', trial.CreateKeys(trial.Size));
            return trial.RepeatAsync(() => trial.Store.EnqueueAsync("write", keys));
        }),
        Create("processor-range", 3000, async trial =>
        {
            await trial.FillAsync();
            await trial.RepeatAsync(async () => Check(
                int.Parse((await trial.Store.EnqueueAsync("read", trial.Prefix)).Span, CultureInfo.InvariantCulture), trial.Size));
        }),
    ];

    /// <summary>Adds the processors to an embedded node.</summary>
    public static void Register(QuorumBuilder quorum) => quorum
        .AddProcessor("read", (store, prefix) => $"{store.Range(StoreRange.StartingWith(prefix), limit: 50_000).Count}")
        .AddProcessor("write", (store, keys) =>
        {
            // The count must take the earlier writes of the command and of its batch into account.
            foreach (var key in keys.ToString().Split(' ')) store.Put(key, $"{store.Count(StoreRange.StartingWith(key))}");
            return default;
        });

    private static ScaleCase Create(string name, int size, Func<Trial, Task> run) =>
        new(name, size, Via.Embedded, run) { RunsOnEtcd = false };
}
