using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Snapshots;

/// <summary>
/// The header of the key-value store's state in a snapshot: its format, the cluster's feature level, the revision, the compaction revision
/// and the number of live keys.
/// </summary>
/// <remarks>
/// Formats 1 to 7 describe the body. The higher formats are optional prefixes that precede one of those. A new snapshot has format 5, 6 or
/// 7. <see cref="WriteTo"/> accepts the others too, because a stored snapshot gets a new header in front of its body when it is sent.
/// </remarks>
internal readonly record struct StateHeader(byte Format, int Level, long Revision, long Compacted, long LiveKeyCount)
{
    /// <summary>The first byte of a state without a feature level. Every higher format is followed by the level.</summary>
    public const byte FormatWithoutLevel = 2;

    /// <summary>The first byte of a state with skipped revisions.</summary>
    public const byte FormatWithGaps = 4;

    /// <summary>The first byte of a state that has the list of gaps, even if empty, and the leases' times.</summary>
    public const byte FormatWithLeaseTimes = 5;

    /// <summary>The first byte of a state that ends with the deduplication tables (write sessions and idempotency keys).</summary>
    public const byte FormatWithWrites = 6;

    /// <summary>The first byte of a state with password hashes from etcd.</summary>
    public const byte FormatWithBcrypt = 7;

    /// <summary>A prefix indicating that a flat list of whole SSTables replaces the keys. It is only read.</summary>
    public const byte FormatWithManifest = 8;

    /// <summary>A prefix for an incremental transfer. A revision follows, and the state contains only the versions after it.</summary>
    public const byte FormatOfTransfer = 9;

    /// <summary>A prefix that is followed by the <see cref="JournalHistory"/>, and then by any other format.</summary>
    public const byte FormatWithJournals = 10;

    /// <summary>A prefix indicating that a manifest of LSM layers replaces the keys.</summary>
    public const byte FormatWithLayers = 11;

    /// <summary>The highest state format that this release reads. It also reads every lower format, down to 1.</summary>
    public const byte NewestFormat = FormatWithLayers;

    /// <summary>A higher revision or version is treated as corruption, because the next writes would make it overflow.</summary>
    public const long MaxCounter = long.MaxValue - int.MaxValue;

    /// <summary>Whether the state has leases, users and alarms, which only format 1 lacks.</summary>
    public bool HasLeases => Format >= FormatWithoutLevel;

    public bool HasManifest { get; init; }

    /// <summary>Whether the manifest that follows has <see cref="FormatWithManifest"/>.</summary>
    public bool HasFlatManifest { get; init; }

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

        // The compaction revision is stored plus one, because it is -1 before the first compaction.
        var (revision, compacted, live) = (source.ReadNumber(), source.ReadNumber() + CompactedRevision.None, source.ReadNumber());
        if (revision is < 1 or > MaxCounter || compacted > revision || live > int.MaxValue)
            throw source.CorruptionError($"revision {revision}, compacted {compacted} and {live} keys are inconsistent");
        if (journals != default && (level < FeatureLevel.Appends || Math.Max(journals.Compacted, journals.LastChange) > revision))
            throw source.CorruptionError($"the history of its journals does not fit revision {revision} at feature level {level}");
        return new(format, (int)level, revision, compacted, live)
        {
            HasManifest = first is FormatWithManifest or FormatWithLayers,
            HasFlatManifest = first == FormatWithManifest,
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
            sink.WriteNumbers(Journals.Compacted, Journals.LastChange, Journals.LastDelete);
        }

        if (HasManifest) sink.Write([FormatWithLayers]);
        if (Since is { } since)
        {
            sink.Write([FormatOfTransfer]);
            sink.WriteNumber(since);
        }

        sink.Write([Format]);
        if (Format > FormatWithoutLevel) sink.WriteNumber(Level);
        sink.WriteNumbers(Revision, Compacted - CompactedRevision.None, LiveKeyCount);
        if (Format >= FormatWithGaps) Gaps.WriteTo(sink);
    }
}
