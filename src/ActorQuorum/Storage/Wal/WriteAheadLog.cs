using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// The write-ahead log (WAL) in which a node persists its Raft entries and hard state. It is a sequence of append-only segment files of
/// checksummed records, which several Raft groups can share.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item><see cref="Write"/> validates a whole batch, and then appends it behind a <see cref="SyncMark"/>. Truncations and snapshots are
/// appended as records too, so nothing is overwritten.</item>
/// <item><see cref="Flush"/> makes the batch durable.</item>
/// <item>When snapshots cover a segment's entries, <see cref="TakeTrimJob"/> deletes the segment.</item>
/// </list>
/// <see cref="LogRecovery"/> reads the log at startup. This class is not thread-safe, except where a member says so
/// (docs/internals/storage.md).
/// </remarks>
internal sealed partial class WriteAheadLog(
    IFileSystem files, string directory, WriteAheadLogOptions options, LogRecovery recovery, IFile file) : ILogStore
{
    private readonly RecordBuffer _buffer = new() { HeaderCrc = recovery.HeaderCrc };
    private readonly LogSegments _segments = recovery.Segments;

    /// <summary>The obsolete segments that could not be deleted yet.</summary>
    private readonly Queue<string> _undeleted = new();
    private readonly LogReader _reader = new(files, directory, recovery.Positions);

    /// <summary>The end of each group's log, including the batch that is being validated.</summary>
    private readonly Dictionary<int, GroupLogState> _validatedTails = recovery.Tails;

    /// <summary>The end of each group's log, up to the last encoded record.</summary>
    private readonly Dictionary<int, GroupLogState> _encodedTails =
        recovery.Tails.ToDictionary(tail => tail.Key, tail => tail.Value.Clone());
    private IFile _file = file;
    private long _segment = recovery.Segment;
    private long _syncedBytes = recovery.SyncedBytes;
    private long _preallocatedEnd;

    /// <summary>Whether the last record is a clean-stop record.</summary>
    private bool _endsClean = recovery.HasCleanEnd;

    /// <summary>
    /// Whether a <see cref="SyncMark"/> (a record of how much of the segment has been flushed) has been written since the last batch.
    /// </summary>
    private bool _hasFinalSyncMark = recovery.HasCleanEnd;

    /// <summary>Whether a snapshot has replaced a group's whole log since the current segment began.</summary>
    private bool _wasReset;
    private bool _isClosed;
    private Exception? _failure;

    /// <summary>Set once the log's files were found to be deleted or changed externally.</summary>
    private FileLostException? _loss;

    public long SizeBytes => _segments.EarlierBytes + _file.Length;

    /// <inheritdoc cref="LogSegments.Closed"/>
    public ImmutableArray<(string Path, long SizeBytes)> ClosedSegments => _segments.Closed;

    /// <summary>Opens the log in a directory and recovers its content. Creates the first segment if there is none.</summary>
    /// <exception cref="StorageDamagedException">Bytes that were already flushed are corrupt.</exception>
    /// <exception cref="DataDirectoryException">A segment belongs to another node, cluster or data directory.</exception>
    /// <exception cref="NewerFormatException">A newer version wrote the log.</exception>
    public static WriteAheadLog Open(IFileSystem files, string directory, WriteAheadLogOptions options, out RecoveredLog recovered)
    {
        options.Validate();
        var recovery = new LogRecovery(files, directory, options);
        IFile file = recovery.Run();
        recovered = recovery.Result;
        return new WriteAheadLog(files, directory, options, recovery, file);
    }

    public void Write(IReadOnlyList<PersistRequest> batch)
    {
        ThrowIfUnusable();
        try
        {
            bool isEmpty = true;
            for (var i = 0; i < batch.Count; i++)
                isEmpty &= ValidateAndCheckEmpty(batch[i]);
            if (isEmpty)
                return;
            using var writing = _reader.Gate.EnterScope();
            CheckSegment();
            BeginBatch();
            for (var i = 0; i < batch.Count; i++)
                Encode(batch[i]);
            AppendBuffer();
        }
        catch (Exception cause)
        {
            _failure = cause;
            throw;
        }
    }

    public ImmutableArray<Entry> Read(int group, long from, long last, int sizeBytes) => _reader.Read(group, from, last, sizeBytes);

    public void Flush()
    {
        ThrowIfUnusable();
        try
        {
            FlushFile();
        }
        catch (Exception cause)
        {
            _failure = cause;
            throw;
        }
    }

    public void WriteSyncMark()
    {
        ThrowIfUnusable();
        if (_hasFinalSyncMark) return;
        try
        {
            using var marking = _reader.Gate.EnterScope();
            CheckSegment();
            AddMark(RecordKind.Batch);
            _hasFinalSyncMark = true;
        }
        catch (Exception cause)
        {
            _failure = cause;
            throw;
        }
    }

    public Action? TakeTrimJob()
    {
        // Segments may be deleted only once the snapshot record that covers them is durable. Do nothing while the log is closed or failed,
        // or has unflushed or buffered bytes.
        if (_isClosed || _failure is not null || _syncedBytes != _file.Length || _buffer.Count > 0)
            return null;
        IReadOnlyList<string> unneeded = _segments.TakeUnneeded(_encodedTails);
        return unneeded.Count == 0 ? null : CreateJob(unneeded);

        // This is a local function, because a lambda in the outer method would allocate its closure for every batch.
        Action CreateJob(IReadOnlyList<string> segments) => () => DeleteSegments(segments);
    }

    /// <summary>
    /// Deletes these segments, after any that could not be deleted earlier. Returns the first one that another process still has open, or
    /// null. Only the thread that runs the trim jobs may call this.
    /// </summary>
    public string? DeleteSegments(IEnumerable<string> unneeded)
    {
        foreach (string path in unneeded) _undeleted.Enqueue(path);
        SegmentFile.Delete(files, directory, _undeleted);
        return _undeleted.FirstOrDefault();
    }

    public void Close()
    {
        ThrowIfUnusable();
        try
        {
            using var closing = _reader.Gate.EnterScope();
            CheckSegment();
            if (!_endsClean)
            {
                AddMark(RecordKind.CleanStop);
                TrimAndFlush();
            }

            _isClosed = true;
        }
        catch (Exception cause)
        {
            _failure = cause;
            throw;
        }

        Dispose();
    }

    public void Dispose()
    {
        _isClosed = true;
        _file.Dispose();
    }

    /// <summary>Checks that the current segment still exists, for a log that is idle. Any thread can call this.</summary>
    /// <exception cref="FileLostException">The segment is no longer in its directory.</exception>
    public void ThrowIfLost()
    {
        lock (_reader.Gate)
        {
            if (!_isClosed) CheckSegment();
        }
    }

    /// <summary>
    /// Rejects all further writes after files were lost, and returns the hard state and last index of group 0. Any thread can call this.
    /// </summary>
    public (HardState State, long LastIndex) Abandon(FileLostException loss)
    {
        lock (_reader.Gate)
        {
            _loss ??= loss;
            return _encodedTails.TryGetValue(0, out var tail) ? (tail.State, tail.LastIndex) : (HardState.Initial, 0);
        }
    }

    /// <summary>
    /// Throws if the current segment file was deleted or changed externally. It runs before each write, because appending to a file that
    /// another process has shortened could hide the loss.
    /// </summary>
    private void CheckSegment()
    {
        if (_loss is null && _file.FindChange() is { } change)
            _loss = new(Path.Combine(directory, SegmentHeader.GetFileName(_segment)), change);
        if (_loss is not null) throw _loss;
    }

    private void ThrowIfUnusable()
    {
        ObjectDisposedException.ThrowIf(_isClosed, this);
        if (_failure is not null)
        {
            throw new IOException(
                $"The log in {directory} accepts no more writes after a failure ({_failure.Message}). Restart the node.", _failure);
        }
    }

    /// <summary>Validates a change before any part of its batch is written. Returns whether the change is empty.</summary>
    private bool ValidateAndCheckEmpty(PersistRequest persist)
    {
        if (!_validatedTails.TryGetValue(persist.Group, out GroupLogState? tail))
            _validatedTails.Add(persist.Group, tail = new GroupLogState());
        string? error = null;
        if (persist.State is { } state)
            error = tail.Apply(state) ?? CheckSize(RecordBuffer.GetSize(state));
        if (persist.Base is { } logBase)
            error ??= Rebase(tail, logBase);
        if (persist.TruncateFrom != 0)
            error ??= tail.Truncate(persist.TruncateFrom);
        foreach (Entry entry in persist.Entries)
            error ??= tail.Apply(entry) ?? CheckSize(RecordBuffer.GetSize(entry));
        if (error is null && persist.LastIndex != tail.LastIndex)
            error = $"the last entry should be {persist.LastIndex}, but is {tail.LastIndex}";
        return error is null
            ? persist is { State: null, Base: null, TruncateFrom: 0, Entries.IsEmpty: true }
            : throw new InvalidOperationException($"The log rejects change {persist.Sequence} of group {persist.Group}: {error}.");
    }

    private string? CheckSize(long sizeBytes) => sizeBytes <= options.MaxRecordBytes
        ? null
        : $"a record of {sizeBytes} bytes exceeds the limit of {options.MaxRecordBytes}";

    /// <summary>
    /// Encodes the hard state, the snapshot position, the truncation and the entries, in that order. A crash after any of these records
    /// then leaves a valid log.
    /// </summary>
    private void Encode(PersistRequest persist)
    {
        GroupLogState tail = _encodedTails.TryGetValue(persist.Group, out GroupLogState? existing)
            ? existing
            : _encodedTails[persist.Group] = new GroupLogState();
        if (persist.State is { } state)
        {
            RollOrWriteIfFull();
            _buffer.Add(persist.Group, state);
            tail.Apply(state);
        }

        if (persist.Base is { } logBase)
        {
            RollOrWriteIfFull();
            PositionKind kind = logBase.IsReset ? PositionKind.Reset : PositionKind.Compacted;
            _buffer.Add(persist.Group, kind, new LogPosition(logBase.Index, logBase.Term));
            Rebase(tail, logBase);
            _reader.GetPositions(persist.Group).RemoveUpTo(logBase.Index);
            _wasReset |= logBase.IsReset;
        }

        if (persist.TruncateFrom != 0)
        {
            RollOrWriteIfFull();
            _buffer.AddTruncation(persist.Group, persist.TruncateFrom);
            tail.Truncate(persist.TruncateFrom);
        }

        foreach (Entry entry in persist.Entries)
        {
            RollOrWriteIfFull();
            _reader.GetPositions(persist.Group).Add(entry.Index, _segment, _file.Length + _buffer.Count);
            _buffer.Add(persist.Group, entry);
            tail.Apply(entry);
        }

        // The results above are ignored because the batch was validated, so both ends of the log must agree again.
        Invariant.Check(
            tail.LastIndex == persist.LastIndex,
            $"the written log of group {persist.Group} ends at entry {tail.LastIndex}, but the validated one at {persist.LastIndex}");
    }

    /// <summary>Moves the start of a group's log to a snapshot's position. Returns an error message, or null.</summary>
    private static string? Rebase(GroupLogState tail, LogBase logBase) =>
        logBase.IsReset
            ? tail.Reset(new LogPosition(logBase.Index, logBase.Term))
            : tail.Compact(new LogPosition(logBase.Index, logBase.Term));
}
