using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.TestKit;

namespace ActorQuorum.Proofs.Loads;

/// <summary>
/// The randomly chosen parameters of a resource-pressure test: writers, key and value sizes, disk size and adverse conditions. Both the
/// simulator and the tests with real processes use it.
/// </summary>
/// <remarks>
/// Each seed omits most features, because an even mix of all operations never exhausts any resource (Groce et al. 2012, "Swarm Testing").
/// </remarks>
internal sealed record LoadShape
{
    /// <summary>The smallest key that can hold the writer's prefix and the key's number.</summary>
    public const int MinKeyBytes = 28;

    /// <summary>The default of <c>server.max-txn-ops</c>.</summary>
    public const int UsualTxnOperations = 128;

    private const int WideTxnOperations = 500;
    private const int SeedsPerCondition = 4;

    public required ulong Seed { get; init; }

    public required LoadScale Scale { get; init; }

    /// <summary>The write pattern of each writer. A writer has one request in flight at a time.</summary>
    public required ImmutableArray<LoadKind> Writers { get; init; }

    public required ImmutableArray<AdverseCondition> AdverseConditions { get; init; }

    public required int KeyBytes { get; init; }

    /// <summary>Whether long keys differ only at their end. Otherwise they are random.</summary>
    public required bool HasCommonPrefix { get; init; }

    public required int ValueBytes { get; init; }

    /// <summary>The number of keys that a writer overwrites, or keeps before it deletes.</summary>
    public required int KeyCount { get; init; }

    /// <summary>The number of puts per request. Several puts are sent as one transaction.</summary>
    public required int PutsPerRequest { get; init; }

    public required DeleteStyle Deletes { get; init; }

    /// <summary>Whether a large lease is revoked. Otherwise it expires.</summary>
    public required bool RevokesLeases { get; init; }

    /// <summary>Whether a sixteenth of the keys stay when the writers clean up.</summary>
    public required bool KeepsSomeKeys { get; init; }

    public required long DiskBytes { get; init; }

    /// <summary>The value that the nodes need for <c>server.max-txn-ops</c>.</summary>
    public int MaxTxnOperations => Math.Max(UsualTxnOperations, PutsPerRequest);

    public static LoadShape CreateRandom(ulong seed, LoadScale scale)
    {
        var random = new SplitMix64(seed ^ 0x10AD_54A9);
        var keyBytes = PickKeyBytes(random, scale);
        var valueBytes = PickValueBytes(random, scale.PayloadBytes - keyBytes);
        var fittingPuts = Math.Max(1, scale.PayloadBytes / (keyBytes + valueBytes + LoadKeys.OperationOverheadBytes));
        return new()
        {
            Seed = seed,
            Scale = scale,
            KeyBytes = keyBytes,
            ValueBytes = valueBytes,
            Writers = PickWriters(random),
            AdverseConditions = [.. Enum.GetValues<AdverseCondition>().Where(_ => random.OneIn(SeedsPerCondition))],
            HasCommonPrefix = random.OneIn(3),
            KeyCount = random.Pick(8, 128, 1000, 10_000),
            PutsPerRequest = Math.Min(fittingPuts, random.Pick(1, 16, UsualTxnOperations, UsualTxnOperations, WideTxnOperations)),
            Deletes = random.Pick(Enum.GetValues<DeleteStyle>()),
            RevokesLeases = random.OneIn(2),
            KeepsSomeKeys = random.OneIn(4),
            DiskBytes = PickLogUniform(random, scale.MinDiskBytes, scale.MaxDiskBytes),
        };
    }

    public bool Has(AdverseCondition condition) => AdverseConditions.Contains(condition);

    public override string ToString()
    {
        var writers = string.Join(" and ", Writers.CountBy(kind => kind).Select(pair => $"{pair.Value} x {pair.Key}"));
        var keys = HasCommonPrefix ? "keys with a common prefix" : "random keys";
        var leases = RevokesLeases ? "revoked" : "expire";
        var rest = KeepsSomeKeys ? "some keys stay" : "no keys stay";
        var conditions = AdverseConditions.IsEmpty ? "no hardship" : string.Join(", ", AdverseConditions);
        return $"{writers}; {keys} of {KeyBytes} bytes, values of {ValueBytes} bytes, {PutsPerRequest} in a request, sets of {KeyCount}; "
            + $"deletes: {Deletes}, large leases {leases}, {rest}; disks of {DiskBytes} bytes; {conditions}";
    }

    private static ImmutableArray<LoadKind> PickWriters(SplitMix64 random)
    {
        // List the kinds that fill a disk twice, so that they are picked more often.
        LoadKind[] kinds = [.. Enum.GetValues<LoadKind>(), LoadKind.Fill, LoadKind.LargeLease, LoadKind.Overwrite];
        var writers = Enumerable.Repeat(random.Pick(kinds), random.Pick(1, 2, 4)).ToImmutableArray();
        return random.OneIn(3) ? writers.Add(random.Pick(kinds)) : writers;
    }

    private static int PickKeyBytes(SplitMix64 random, LoadScale scale) => random.Below(5) switch
    {
        0 or 1 => (int)PickLogUniform(random, MinKeyBytes, 100),
        2 or 3 => (int)PickLogUniform(random, 100, Math.Min(1100, scale.PayloadBytes / 2)),
        _ => (int)PickLogUniform(random, scale.PayloadBytes / 32, scale.PayloadBytes - 1),
    };

    private static int PickValueBytes(SplitMix64 random, int maxBytes)
    {
        var bytes = random.Below(6) switch
        {
            0 or 1 or 2 => 1,
            3 => PickLogUniform(random, 2, 64),
            4 => PickLogUniform(random, 65, 2000),
            _ => PickLogUniform(random, (maxBytes / 16) + 1, maxBytes),
        };
        return (int)Math.Min(bytes, maxBytes);
    }

    /// <summary>Picks a number from a roughly log-uniform distribution, in which each doubling of the range is equally likely.</summary>
    private static long PickLogUniform(SplitMix64 random, long min, long max)
    {
        var doublings = (int)Math.Ceiling(Math.Log2((double)max / min));
        var lowest = min * random.PickPowerOfTwo(doublings);
        return lowest + random.Below(Math.Min(lowest, max - lowest + 1));
    }
}
