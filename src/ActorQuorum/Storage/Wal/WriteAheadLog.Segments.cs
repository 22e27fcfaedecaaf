using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Wal;

// The part of the write-ahead log that writes buffered records to the current segment file, and rolls over to a new segment when the
// current one is full. Each new segment begins with the Raft state and log position, so that earlier segments can be deleted.
internal sealed partial class WriteAheadLog
{
    /// <summary>The buffer is written to the file when it reaches this size. This limits the memory for large batches.</summary>
    private const int ChunkBytes = 4 << 20;

    /// <summary>How much space is preallocated at a time. Large batches are written without preallocation.</summary>
    private const int PreallocationBytes = 256 << 10;

    /// <summary>The segment that <see cref="EndSegment"/> has asked to close.</summary>
    private long _endedSegment;

    /// <summary>Makes the next batch begin a new segment, and returns the number of the current one. Any thread can call this.</summary>
    public long EndSegment()
    {
        lock (_reader.Gate) return _endedSegment = _segment;
    }

    /// <summary>Whether a segment up to this number is still in the directory. Any thread can call this.</summary>
    public bool HasSegmentUpTo(long segment) => files.List(directory).Any(name => SegmentHeader.ParseFileName(name) <= segment);

    private void BeginBatch()
    {
        // Start a new segment if this one is full, if a snapshot has replaced the whole log (so that the now obsolete segments can be
        // deleted soon), or if EndSegment has asked for it.
        if (_file.Length >= options.SegmentSizeBytes || _wasReset || _segment == _endedSegment) Roll();
        else AddBatchHeader();
    }

    /// <summary>
    /// Flushes the segment, then appends a <see cref="SyncMark"/>, which tells recovery that everything written so far was flushed.
    /// </summary>
    private void AddMark(RecordKind kind)
    {
        Invariant.Check(_buffer.Count == 0, $"a sync mark was added behind {_buffer.Count} unwritten bytes of the log");
        FlushFile();
        _buffer.Add(kind, new SyncMark(_segment, _syncedBytes, _file.Length));
        AppendBuffer();
    }

    private void AddBatchHeader() =>
        _buffer.Add(RecordKind.Batch, new SyncMark(_segment, _syncedBytes, _file.Length + _buffer.Count));

    /// <summary>Starts a new segment or writes the buffer if necessary. A batch can be split between any two records.</summary>
    private void RollOrWriteIfFull()
    {
        if (_file.Length + _buffer.Count >= options.SegmentSizeBytes) Roll();
        else if (_buffer.Count >= ChunkBytes) AppendBuffer();
    }

    private void Roll()
    {
        AppendBuffer();
        TrimAndFlush();
        long closedBytes = _file.Length;
        var header = new SegmentHeader(options.ClusterId, options.Member, options.Incarnation, _segment + 1, closedBytes);
        IFile next = SegmentFile.Create(files, directory, header, out uint crc);
        _file.Dispose();
        _file = next;
        _segment++;
        _segments.Close(closedBytes);
        _segments.Begin(_segment, _encodedTails);
        _syncedBytes = next.Length;
        _preallocatedEnd = 0;
        _buffer.HeaderCrc = crc;
        _wasReset = false;
        AddBatchHeader();
        AddStartPositions();
    }

    /// <summary>Records the state and position of each group, so that recovery can start with this segment.</summary>
    private void AddStartPositions()
    {
        foreach ((int group, GroupLogState tail) in _encodedTails)
        {
            // Skip groups that have never written anything.
            if (tail.State.Equals(HardState.Initial))
                continue;
            _buffer.Add(group, tail.State);
            _buffer.Add(group, PositionKind.SegmentBegins, tail.Last);
            _segments.MarkLogStart();
        }
    }

    private void AppendBuffer()
    {
        if (_buffer.Count == 0)
            return;

        // Preallocate more space when a small write would go past the preallocated end. Large writes skip this.
        if (_buffer.Count < PreallocationBytes / 4 && _file.Length + _buffer.Count > _preallocatedEnd)
        {
            _file.Preallocate(PreallocationBytes);
            _preallocatedEnd = _file.Length + PreallocationBytes;
        }

        _file.Append(_buffer.Bytes);
        _buffer.Clear();
        _endsClean = _hasFinalSyncMark = false;
    }

    /// <summary>Cuts off the preallocated space at the end of the segment, and flushes it.</summary>
    private void TrimAndFlush()
    {
        _file.Trim();
        Sync();
    }

    private void FlushFile()
    {
        if (_syncedBytes != _file.Length)
            Sync();
    }

    private void Sync()
    {
        _file.Flush();

        // Drop a large write from the page cache. Large values are also written to value files, so they would be cached twice.
        if (_file.Length - _syncedBytes >= PreallocationBytes) _file.Uncache();
        _syncedBytes = _file.Length;
    }
}
