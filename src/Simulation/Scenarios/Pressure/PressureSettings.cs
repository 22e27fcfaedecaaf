using ActorQuorum.Configuration;
using ActorQuorum.Proofs.Loads;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// The node settings of a <see cref="PressureRun"/>. Sizes are about a thousandth of the defaults, in the same proportions, so that a short
/// simulation can fill a disk.
/// </summary>
internal static class PressureSettings
{
    public const int SegmentBytes = 64 << 10;
    public const int ReserveBytes = SegmentBytes;

    private const double SettleSeconds = 60;

    /// <summary>How many passes over a full disk background maintenance may need before the cluster must have recovered.</summary>
    private const int SettlePasses = 4;

    public static LoadScale Scale { get; } = new(SegmentBytes / 8, 8 * SegmentBytes, 60 * SegmentBytes);

    public static NodeOptions Configure(NodeOptions node, LoadShape shape) => node with
    {
        Election = node.Election with { Heartbeat = TimeSpan.FromMilliseconds(200), Timeout = TimeSpan.FromSeconds(1) },
        Limits = node.Limits with
        {
            RequestSizeBytes = Scale.RequestBytes, AppendSizeBytes = Scale.RequestBytes, CatchUpRateBytes = 4 * SegmentBytes,
        },
        Server = node.Server with { MaxTxnOperations = shape.MaxTxnOperations },
        Snapshot = node.Snapshot with
        {
            SizeBytes = 4 * SegmentBytes,
            TrailingSizeBytes = SegmentBytes,
            HeldSizeBytes = 16 * SegmentBytes,
            RateBytes = 16 * SegmentBytes,
            ChunkSizeBytes = SegmentBytes / 16,
        },
        Log = node.Log with
        {
            SegmentSizeBytes = SegmentBytes,
            ReserveBytes = ReserveBytes,
            IndexMemoryBytes = SegmentBytes / 2,
            IndexBlockBytes = SegmentBytes / 128,
            ValueBatchBytes = SegmentBytes / 256,
            CacheSizeBytes = SegmentBytes,
            LogMemoryBytes = SegmentBytes / 8,
            MaintenanceRateBytes = GetMaintenanceRateBytes(shape),
            CheckInterval = shape.Has(AdverseCondition.IndexDamage) ? TimeSpan.FromSeconds(10) : null,
        },
    };

    /// <summary>
    /// Returns how long the cluster may take to free space. It depends on the maintenance rate limit, which is a setting and so stays in
    /// effect after the faults end.
    /// </summary>
    public static TimeSpan GetSettleTime(LoadShape shape) =>
        TimeSpan.FromSeconds(SettleSeconds + (SettlePasses * shape.DiskBytes / GetMaintenanceRateBytes(shape)));

    private static long GetMaintenanceRateBytes(LoadShape shape) =>
        shape.Has(AdverseCondition.SlowMerges) ? SegmentBytes / 4 : 8 * SegmentBytes;
}
