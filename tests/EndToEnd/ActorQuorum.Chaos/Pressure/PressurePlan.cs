using ActorQuorum.Core;
using ActorQuorum.Proofs.Loads;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>A seed's shape at real scale, and what its hardships mean for real processes.</summary>
internal sealed class PressurePlan
{
    public const int Members = 3;

    /// <summary>The member that crashes, is behind the slow link, or has the only full disk. The other two are healthy.</summary>
    public const int WeakMember = 3;

    public const long HeapBytes = 256 * MiB;

    private const long MiB = 1 << 20;

    private static readonly LoadScale s_scale = new(RequestBytes: 1536 << 10, MinDiskBytes: 96 * MiB, MaxDiskBytes: 1536 * MiB);

    public PressurePlan(ulong seed)
    {
        Shape = LoadShape.CreateRandom(seed, s_scale);
        var random = new SplitMix64(seed);
        LinkBytesPerSecond = 37_500 << (int)random.Below(4);
        LeftFreeBytes = (ReserveBytes / 8) << (2 * (int)random.Below(3));
        FilledDisks = random.Below(2) == 0 ? [1, 2, 3] : [WeakMember];
    }

    public static TimeSpan LoadTime { get; } = TimeSpan.FromSeconds(25);

    public LoadShape Shape { get; }

    public int LinkBytesPerSecond { get; }

    /// <summary>The space that the other program leaves on each of the <see cref="FilledDisks"/>.</summary>
    public long LeftFreeBytes { get; }

    public IReadOnlyList<int> FilledDisks { get; }

    /// <summary>The reserve and the size of a segment. The defaults have this ratio to a disk of 2 GiB.</summary>
    public long ReserveBytes => Math.Max(4, Shape.DiskBytes / 32 / MiB) * MiB;

    public bool HasWeakMember => Shape.Has(AdverseCondition.SlowLink) || Shape.Has(AdverseCondition.Crashes);

    /// <summary>A tmpfs cannot be slow, so the run lowers the rate instead.</summary>
    public long MaintenanceRateBytes
    {
        get
        {
            if (Shape.Has(AdverseCondition.SlowMerges)) return MiB;
            return Shape.Has(AdverseCondition.SlowUpkeepDisk) ? 4 * MiB : 32 * MiB;
        }
    }

    /// <summary>Whether the writers' live keys always take a small part of the disk. Only their history can then fill it.</summary>
    public bool HasFewLiveKeys
    {
        get
        {
            var isBounded = Shape.Writers.All(kind => kind is LoadKind.Overwrite or LoadKind.HotKey or LoadKind.Queue or LoadKind.Churn);
            var keys = (long)Shape.Writers.Length * (Shape.KeyCount + Shape.PutsPerRequest);
            return isBounded && keys * (Shape.KeyBytes + Shape.ValueBytes) < Shape.DiskBytes / 16;
        }
    }

    /// <summary>Nested transactions all go to one member, so that they meet in its heap.</summary>
    public int GetMember(int writer)
    {
        if (Shape.Writers[writer] == LoadKind.NestedTransactions) return 1;
        return 1 + (writer % (HasWeakMember || Shape.Has(AdverseCondition.SharedDisk) ? Members - 1 : Members));
    }

    public string GetSettings() => $$"""
        election { heartbeat = 100ms, timeout = 1500ms }
        server.max-txn-ops = {{Shape.MaxTxnOperations}}
        snapshot { size = {{2 * ReserveBytes}}, trailing-size = {{ReserveBytes}} }
        storage {
          segment-size = {{ReserveBytes}}
          reserve = {{ReserveBytes}}
          maintenance-rate = {{MaintenanceRateBytes}}
          index-memory = {{(Shape.Has(AdverseCondition.SlowMerges) ? "1MiB" : "null")}}
          cache-size = {{(Shape.Seed % 2 == 0 ? "1MiB" : "null")}}
        }
        """;

    public override string ToString()
    {
        var text = Shape.ToString();
        if (Shape.Has(AdverseCondition.SlowLink)) text += $"; the link to n{WeakMember} carries {LinkBytesPerSecond * 8 / 1000} kbit/s";
        if (Shape.Has(AdverseCondition.SharedDisk))
            text += $"; {LeftFreeBytes} bytes stay free on the disks {string.Join(", ", FilledDisks)}";
        return text;
    }
}
