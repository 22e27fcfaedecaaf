using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Snapshots;

/// <summary>
/// The header of the key-value store's state in a snapshot: its format, the cluster's feature level, the revision, the compaction revision
/// and the number of live keys.
/// </summary>
/// <remarks>Formats 1 to 7 describe the body. The higher formats are optional prefixes that precede one of those.</remarks>
internal readonly record struct StateHeader(byte Format, int Level, long Revision, long Compacted, long LiveKeyCount)
{
    /// <summary>The first byte of the state at the initial feature level. Releases without levels can read this format.</summary>
    public const byte FormatWithoutLevel = 2;

    /// <summary>The first byte of the state at level 2. The level follows it.</summary>
    public const byte FormatWithLevel = 3;

    /// <summary>The first byte of a state with skipped revisions. Such a state is never at the initial level.</summary>
    public const byte FormatWithGaps = 4;

    /// <summary>The first byte of the state from level 3 on. It has the list of gaps, even if empty, and the leases' times.</summary>
    public const byte FormatWithLeaseTimes = 5;

    /// <summary>The first byte of a state that ends with the deduplication tables (write sessions and idempotency keys).</summary>
    public const byte FormatWithWrites = 6;

    /// <summary>
    /// The first byte of a state with password hashes from etcd. Older releases then reject the whole snapshot, instead of failing those
    /// users' logins.
    /// </summary>
    public const byte FormatWithBcrypt = 7;

    /// <summary>A prefix indicating that a manifest of SSTables replaces the keys.</summary>
    public const byte FormatWithManifest = 8;

    /// <summary>A prefix for an incremental transfer. A revision follows, and the state contains only the versions after it.</summary>
    public const byte FormatOfTransfer = 9;

    /// <summary>A prefix that is followed by the <see cref="JournalHistory"/>, and then by any other format.</summary>
    public const byte FormatWithJournals = 10;

    /// <summary>
    /// Replaces <see cref="FormatWithManifest"/> from feature level 9. Its manifest lists LSM layers instead of whole files.
    /// </summary>
    public const byte FormatWithLayers = 11;

    /// <summary>The highest state format that this release reads. It also reads every lower format, down to 1.</summary>
    public const byte NewestFormat = FormatWithLayers;

    /// <summary>A higher revision or version is treated as corruption, because the next writes would make it overflow.</summary>
    public const long MaxCounter = long.MaxValue - int.MaxValue;

    public bool HasManifest { get; init; }

    public bool HasLayers => HasManifest && Level >= FeatureLevel.BoundedSteps;

    public JournalHistory Journals { get; init; }

    public CompactionWatermark Watermark => new(Compacted, Journals.Compacted);

    /// <summary>The revision on which an incremental transfer builds, or null for a complete state.</summary>
    public long? Since { get; init; }

    public RevisionGaps Gaps { get; init; } = RevisionGaps.None;

    public static StateHeader Read(ISnapshotSource source, int supportedLevel = FeatureLevel.Current)
    {
        var first = source.ReadByte();
        JournalHistory journals = default;
        if (first == FormatWithJournals)
            (journals, first) = (new(source.ReadNumber(), source.ReadNumber(), source.ReadNumber()), source.ReadByte());
        long? since = first == FormatOfTransfer ? source.ReadNumber() : null;
        var format = first is FormatWithManifest or FormatOfTransfer or FormatWithLayers ? source.ReadByte() : first;
        if (format is 0 or FormatWithManifest or FormatOfTransfer or FormatWithJournals or FormatWithLayers)
            throw source.CorruptionError(
                $"the state has format {format}, which does not exist" + (first == 0 ? "" : $" within format {first}"));
        if (format > NewestFormat)
            throw source.NewerFormatError($"the state has format {format}, but this release only reads formats 1 to {NewestFormat}");

        var level = format > FormatWithoutLevel ? source.ReadNumber() : FeatureLevel.Initial;
        if (level < FeatureLevel.Initial) throw source.CorruptionError($"the state has feature level {level}, which does not exist");
        if (level > supportedLevel)
            throw source.NewerFormatError($"the state has feature level {level}, but this release supports only level {supportedLevel}");

        // Each format is valid only from the feature level that introduced it. The last term checks the manifest prefix, which must be
        // FormatWithManifest below the BoundedSteps level, and FormatWithLayers from that level on.
        if ((level == FeatureLevel.Initial && first >= FormatWithGaps)
            || (level < FeatureLevel.LeaseTimes && first >= FormatWithLeaseTimes)
            || (level < FeatureLevel.WriteSessions && first >= FormatWithWrites)
            || (level < FeatureLevel.IndexFiles && first >= FormatWithManifest)
            || first == (level < FeatureLevel.BoundedSteps ? FormatWithLayers : FormatWithManifest))
            throw source.CorruptionError($"the state has format {first}, which feature level {level} does not have");

        // The compaction revision is stored plus one, because it is -1 before the first compaction.
        var (revision, compacted, live) = (source.ReadNumber(), source.ReadNumber() + CompactedRevision.None, source.ReadNumber());
        if (revision is < 1 or > MaxCounter || compacted > revision || live > int.MaxValue)
            throw source.CorruptionError($"revision {revision}, compacted {compacted} and {live} keys are inconsistent");
        if (journals != default && (level < FeatureLevel.Appends || Math.Max(journals.Compacted, journals.LastChange) > revision))
            throw source.CorruptionError($"the history of its journals does not fit revision {revision} at feature level {level}");
        return new(format, (int)level, revision, compacted, live)
        {
            HasManifest = first is FormatWithManifest or FormatWithLayers,
            Since = since,
            Journals = journals,
            Gaps = format >= FormatWithGaps ? RevisionGaps.ReadFrom(source, revision, compacted) : RevisionGaps.None,
        };
    }

    public void WriteTo(ISnapshotSink sink)
    {
        if (Journals != default && Level >= FeatureLevel.Appends)
        {
            sink.Write([FormatWithJournals]);
            sink.WriteNumber(Journals.Compacted);
            sink.WriteNumber(Journals.LastChange);
            sink.WriteNumber(Journals.LastDelete);
        }

        if (HasManifest) sink.Write([HasLayers ? FormatWithLayers : FormatWithManifest]);
        if (Since is { } since)
        {
            sink.Write([FormatOfTransfer]);
            sink.WriteNumber(since);
        }

        sink.Write([Format]);
        if (Format > FormatWithoutLevel) sink.WriteNumber(Level);
        sink.WriteNumber(Revision);
        sink.WriteNumber(Compacted - CompactedRevision.None);
        sink.WriteNumber(LiveKeyCount);
        if (Format >= FormatWithGaps) Gaps.WriteTo(sink);
    }
}
