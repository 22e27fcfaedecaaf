using System.Globalization;
using ActorQuorum.Processors;

namespace ActorQuorum.Formats.Generator.Application;

/// <summary>A processor that adds numbers. It must not change, because the stored logs contain its commands.</summary>
internal static class Counter
{
    public const string Processor = "add";
    public const string SumKey = "counter/sum";

    public static void AddTo(QuorumBuilder quorum) => quorum.AddProcessor(Processor, (store, payload) =>
    {
        if (!long.TryParse(payload.ToString(), CultureInfo.InvariantCulture, out var number))
            throw new ProcessorException($"'{payload}' is not a number");
        var before = store.Get(SumKey)?.ToString() ?? "0";
        var sum = $"{long.Parse(before, CultureInfo.InvariantCulture) + number}";
        store.Put(SumKey, sum);
        store.Put($"counter/reached/{sum}", $"by adding {number}");
        store.Delete($"counter/reached/{before}");
        return sum;
    });
}
