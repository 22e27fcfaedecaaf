namespace ActorQuorum.Durability.Wal;

/// <summary>The options of a <see cref="WriteAheadLog"/>: its size limits, and the identity of the node that owns it.</summary>
internal sealed record WriteAheadLogOptions
{
    /// <summary>The minimum segment size, which is enough for the segment header, a batch header and a few records.</summary>
    public const long MinSegmentBytes = 256;

    /// <summary>The maximum segment size. The limit exists because recovery reads the last segment into memory.</summary>
    public const long MaxSegmentBytes = 1L << 30;

    public const int RecordHardLimitBytes = 256 << 20;

    public required ulong ClusterId { get; init; }

    public required MemberId Member { get; init; }

    /// <summary>Identifies the data directory that the log belongs to.</summary>
    public required ulong Incarnation { get; init; }

    /// <summary>The size at which the log starts a new segment.</summary>
    public long SegmentSizeBytes { get; init; } = 64L << 20;

    /// <summary>The maximum record size. An entry and its command must fit into a single record.</summary>
    public int MaxRecordBytes { get; init; } = 64 << 20;

    /// <summary>How many bytes of commands recovery loads. It leaves the others on the disk.</summary>
    public long MemoryBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// Selects the commands that a starting node must inspect, such as changes to users. If recovery finds none, the node need not read the
    /// log a second time.
    /// </summary>
    public Func<ReadOnlySpan<byte>, bool>? IsNotable { get; init; }

    public void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(SegmentSizeBytes, MinSegmentBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(SegmentSizeBytes, MaxSegmentBytes);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxRecordBytes, (int)MinSegmentBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxRecordBytes, RecordHardLimitBytes);
    }
}
