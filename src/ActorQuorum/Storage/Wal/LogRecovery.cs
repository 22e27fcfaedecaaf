using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// Crash recovery for the <see cref="WriteAheadLog"/>: reads its segments at startup, and distinguishes a harmless torn write from the
/// corruption of acknowledged data.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>It checks that the segments are consecutive, belong to this node and have their recorded lengths.</item>
/// <item>It replays their records into a <see cref="GroupReplay"/> for each Raft group.</item>
/// <item>An invalid record in the last segment is a torn write, and is cut off with everything after it, unless a <see cref="SyncMark"/>
/// proves that it had been flushed. Any other invalid record is corruption, and fails the start.</item>
/// <item>Data of the last segment that may be unflushed is rewritten durably before use (docs/internals/storage.md, "Recovery").</item>
/// </list>
/// </remarks>
internal sealed class LogRecovery(IFileSystem files, string directory, WriteAheadLogOptions options)
{
    private readonly SortedDictionary<int, GroupReplay> _groups = [];
    private readonly List<string> _notes = [];
    private long _firstSegment = 1;

    /// <summary>The number of the deleted segment just before the first file, for an error message.</summary>
    private long _missingSegment;

    public LogSegments Segments { get; } = new(directory);

    public long Segment { get; private set; }

    public uint HeaderCrc { get; private set; }

    /// <summary>The number of bytes in the last segment that are known to be durable.</summary>
    public long SyncedBytes { get; private set; }

    public bool HasCleanEnd { get; private set; }

    /// <summary>The end of each Raft group's log after the records that have been replayed.</summary>
    public Dictionary<int, GroupLogState> Tails => _groups.ToDictionary(group => group.Key, group => group.Value.Tail);

    public Dictionary<int, EntryPositions> Positions => _groups.ToDictionary(group => group.Key, group => group.Value.Positions);

    public RecoveredLog Result =>
        new(new SortedDictionary<int, RecoveredGroup>(_groups.ToDictionary(group => group.Key, group => group.Value.Result)), _notes);

    /// <summary>Reads all segments. Returns the last one, open for appending.</summary>
    public IFile Run()
    {
        files.CreateDirectory(directory);
        List<long> segments = FindSegments();
        // The previous process may have crashed between renaming a file and flushing the directory.
        files.FlushDirectory(directory);
        if (segments.Count == 0)
            return CreateFirst();
        _firstSegment = segments[0];
        _missingSegment = _firstSegment - 1;
        long? previousBytes = _firstSegment == 1 ? 0 : null;
        foreach (long segment in segments)
        {
            string path = GetPath(segment);
            using SegmentWindow bytes = OpenSegment(path);
            // Read the last segment into memory in one piece. RecoverLast may rewrite it, and must write exactly the bytes that were
            // verified.
            CheckHeader(bytes.Read(0, segment == segments[^1] ? bytes.Length : SegmentHeader.SizeBytes), path, segment, previousBytes);
            previousBytes = bytes.Length;
            Segments.Begin(segment, Tails);
            if (segment == segments[^1])
                return RecoverLast(bytes, path);
            if (IsOldestWithoutStartPosition(bytes))
            {
                _firstSegment++;
                Segments.Close(bytes.Length);
                continue;
            }

            (int end, string? corruption) = Replay(bytes, path);
            // A segment is flushed completely before the next one is created, so an invalid record here is not a torn write.
            if (corruption is not null)
                throw new StorageDamagedException(path, end, corruption);
            Segments.Close(bytes.Length);
        }

        throw new InvalidOperationException("Unreachable: the loop returns at the last segment.");
    }

    private string GetPath(long segment) => Path.Combine(directory, SegmentHeader.GetFileName(segment));

    private List<long> FindSegments()
    {
        var segments = new List<long>();
        foreach (string name in files.List(directory))
        {
            if (name.EndsWith(SegmentFile.TempSuffix, StringComparison.Ordinal))
            {
                if (files.TryDelete(Path.Combine(directory, name)))
                    _notes.Add($"Deleted {Path.Combine(directory, name)}, an incomplete file left by a crash.");
            }
            else if (SegmentHeader.ParseFileName(name) is { } number)
            {
                segments.Add(number);
            }
            else
            {
                _notes.Add($"Ignored {Path.Combine(directory, name)}: it is not part of the log.");
            }
        }

        // The first segment can have any number, because older segments are deleted after a snapshot. LogSnapshotReconciler checks
        // later that a snapshot covers them.
        for (int i = 1; i < segments.Count; i++)
        {
            long expected = segments[i - 1] + 1;
            if (segments[i] != expected)
                throw new StorageDamagedException(GetPath(expected), 0, $"the segment is missing, but {GetPath(segments[i])} exists");
        }

        return segments;
    }

    private IFile CreateFirst()
    {
        IFile file = SegmentFile.Create(
            files, directory, new SegmentHeader(options.ClusterId, options.Member, options.Incarnation, 1, 0), out uint crc);
        (Segment, HeaderCrc, SyncedBytes) = (1, crc, file.Length);
        Segments.Begin(1, Tails);
        return file;
    }

    private SegmentWindow OpenSegment(string path)
    {
        IFile file = files.OpenRead(path);
        long length = file.Length;
        if (length <= SegmentWindow.MaxLength)
            return new(file, path);
        file.Dispose();
        throw new StorageDamagedException(path, SegmentWindow.MaxLength, $"the segment has {length} bytes, more than the limit");
    }

    private void CheckHeader(ReadOnlySpan<byte> bytes, string path, long segment, long? previousBytes)
    {
        SegmentHeader header = SegmentHeader.Read(bytes, path, out uint crc);
        if (header.ClusterId != options.ClusterId || header.Member != options.Member || header.Incarnation != options.Incarnation)
        {
            throw new DataDirectoryException(
                $"{path} belongs to member {header.Member} of cluster {header.ClusterId:x16} (data directory {header.Incarnation:x16}), "
                + $"but this node is member {options.Member} of cluster {options.ClusterId:x16} "
                + $"(data directory {options.Incarnation:x16}). "
                + "Restore the right file. Nothing was changed.");
        }

        if (header.Segment != segment)
            throw new StorageDamagedException(
                path, 0, $"the file has the name of segment {segment}, but the content of segment {header.Segment}");
        if (previousBytes is { } closedBytes && header.PreviousBytes != closedBytes)
        {
            throw new StorageDamagedException(
                GetPath(segment - 1), Math.Min(closedBytes, header.PreviousBytes),
                $"the segment has {closedBytes} bytes, but it had {header.PreviousBytes} bytes when it was closed");
        }

        (Segment, HeaderCrc) = (segment, crc);
        // Records are written only after the header is durable.
        SyncedBytes = SegmentHeader.SizeBytes;
    }

    /// <summary>
    /// Returns whether this is the oldest remaining segment, but lacks the record that says where the log starts. This takes two crashes.
    /// The first comes just after the segment is created, before that record is written. The second interrupts a later deletion of old
    /// segments, leaving this one as the oldest. Recovery skips the segment, and <c>LogSnapshotReconciler</c> checks that a snapshot covers
    /// its entries.
    /// </summary>
    private bool IsOldestWithoutStartPosition(SegmentWindow bytes)
    {
        if (Segment != _firstSegment || Segment == 1)
            return false;
        for (int offset = SegmentHeader.SizeBytes; offset < bytes.Length;)
        {
            if (bytes.TryReadRecord(offset, HeaderCrc, out Record record) is not null || RecordPayload.IsStartPosition(record))
                return false;
            offset += record.SizeBytes;
        }

        return true;
    }

    /// <summary>Applies records until the segment ends or a record is invalid. Returns that offset and the error, if any.</summary>
    private (int End, string? Corruption) Replay(SegmentWindow bytes, string path)
    {
        int offset = SegmentHeader.SizeBytes;
        while (offset < bytes.Length)
        {
            if (bytes.TryReadRecord(offset, HeaderCrc, out Record record) is { } corruption)
                return (offset, corruption);
            Apply(record, path, offset);
            offset += record.SizeBytes;
        }

        return (offset, null);
    }

    private void Apply(Record record, string path, int offset)
    {
        RecordFormat.ThrowIfNewer(record, path, offset);
        HasCleanEnd = record.Kind == RecordKind.CleanStop;
        string? error = null;
        switch (record.Kind)
        {
            case RecordKind.Batch or RecordKind.CleanStop:
                if (SyncMark.TryRead(record.Payload, Segment, offset) is { } mark)
                    SyncedBytes = Math.Max(SyncedBytes, mark.SyncedOffset);
                else
                    error = "a mark belongs to another position";
                break;
            case RecordKind.Entry or RecordKind.LevelEntry or RecordKind.State or RecordKind.Truncation or RecordKind.Snapshot:
                if (!_groups.TryGetValue(record.Group, out GroupReplay? group))
                {
                    bool isPrefixDeleted = Segment == _firstSegment && Segment > 1;
                    _groups.Add(record.Group, group = new(isPrefixDeleted, options.MemoryBytes) { IsNotable = options.IsNotable });
                }

                error = group.Apply(record, Segment, offset);
                if (RecordPayload.IsStartPosition(record))
                    Segments.MarkLogStart();
                break;
            default:
                throw new InvalidOperationException($"Recovery does not handle records of kind {record.Kind}.");
        }

        if (error is not null)
            throw new StorageDamagedException(path, offset, error);
    }

    /// <summary>If earlier segments were deleted, checks that the first remaining segment records where the log starts.</summary>
    private void CheckStartPosition(string path, long segment)
    {
        if (segment == _firstSegment && segment > 1 && !Segments.LastHasLogStart)
            throw new StorageDamagedException(
                path, 0, $"the first segment does not contain the position of the log, and {GetPath(_missingSegment)} is missing");
    }

    private IFile RecoverLast(SegmentWindow segment, string path)
    {
        // The whole segment is already in memory. Close its file, because it is opened for writing below.
        ReadOnlySpan<byte> bytes = segment.Read(0, segment.Length);
        segment.Dispose();
        (int end, string? corruption) = Replay(segment, path);
        if (corruption is not null)
        {
            long mark = SyncMark.HighestAfter(bytes, end + 1, HeaderCrc, Segment);
            if (Math.Max(SyncedBytes, mark) > end)
                throw new StorageDamagedException(path, end, corruption);
            // Preallocated zeros after the last record are not a torn write.
            int tornBytes = bytes[end..].TrimEnd((byte)0).Length;
            if (tornBytes > 0)
                _notes.Add($"Removed an incomplete write of {tornBytes} bytes at {path}:{end} ({corruption}).");
        }

        CheckStartPosition(path, Segment);

        IFile file = files.Open(path, create: false);
        if (corruption is null && end == SyncedBytes) return file;

        // What no sync mark proves durable may exist only in the page cache, and if an earlier flush failed, flushing again would not write
        // it. So write it again, even after a clean stop. A crash meanwhile is harmless, because the bytes are the same.
        try
        {
            file.RewriteTail(SyncedBytes, bytes[(int)SyncedBytes..end]);
            file.Flush();
        }
        catch
        {
            file.Dispose();
            throw;
        }

        SyncedBytes = end;
        return file;
    }
}
