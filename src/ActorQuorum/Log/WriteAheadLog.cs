using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Files;

namespace ActorQuorum.Log;

/// <summary>
/// The segmented, append-only write-ahead log shared by a node's Raft groups (docs/storage.md). This class is not thread-safe.
/// </summary>
internal sealed partial class WriteAheadLog : ILogStore
{
    private readonly IFileSystem _files;
    private readonly string _directory;
    private readonly WriteAheadLogOptions _options;
    private readonly RecordBuffer _buffer = new();
    private readonly LogSegments _segments;

    /// <summary>The end of each group's log, including the batch that is being validated.</summary>
    private readonly Dictionary<int, GroupLogState> _tails;

    /// <summary>The end of each group's log, up to the last encoded record.</summary>
    private readonly Dictionary<int, GroupLogState> _encoded;
    private IFile _file;
    private long _segment;
    private long _syncedBytes;
    private long _preparedEnd;
    private bool _endsClean;

    /// <summary>Whether a mark follows the last batch.</summary>
    private bool _isMarked;
    private bool _wasReset;
    private bool _isClosed;
    private Exception? _failure;

    private WriteAheadLog(IFileSystem files, string directory, WriteAheadLogOptions options, LogRecovery recovery, IFile file)
    {
        _files = files;
        _directory = directory;
        _options = options;
        _file = file;
        _segment = recovery.Segment;
        _syncedBytes = recovery.SyncedBytes;
        _endsClean = _isMarked = recovery.HasCleanEnd;
        _segments = recovery.Segments;
        _tails = recovery.Tails;
        _encoded = _tails.ToDictionary(tail => tail.Key, tail => tail.Value.Clone());
        _buffer.HeaderCrc = recovery.HeaderCrc;
    }

    public long SizeBytes => _segments.EarlierBytes + _file.Length;

    /// <summary>Opens the log in a directory and recovers its content. Creates the first segment if there is none.</summary>
    /// <exception cref="StorageDamagedException">Bytes that were already flushed are damaged.</exception>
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

    public void Write(IReadOnlyList<Persist> batch)
    {
        ThrowIfUnusable();
        try
        {
            bool isEmpty = true;
            foreach (Persist persist in batch)
                isEmpty &= Check(persist);
            if (isEmpty)
                return;
            BeginBatch();
            foreach (Persist persist in batch)
                Encode(persist);
            AppendBuffer();
        }
        catch (Exception cause)
        {
            _failure = cause;
            throw;
        }
    }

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

    public void Mark()
    {
        ThrowIfUnusable();
        if (_isMarked) return;
        try
        {
            AddMark(RecordKind.Batch);
            _isMarked = true;
        }
        catch (Exception cause)
        {
            _failure = cause;
            throw;
        }
    }

    public Action? TakeTrim()
    {
        // Segments may be deleted only once the snapshot record that covers them is durable, so everything must have been flushed.
        if (_isClosed || _failure is not null || _syncedBytes != _file.Length || _buffer.Count > 0)
            return null;
        IReadOnlyList<string> unneeded = _segments.TakeUnneeded(_encoded);
        return unneeded.Count == 0 ? null : () => SegmentFile.Delete(_files, _directory, unneeded);
    }

    public void Close()
    {
        ThrowIfUnusable();
        try
        {
            if (!_endsClean)
            {
                AddMark(RecordKind.CleanStop);
                TrimAndFlush();
            }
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

    private void ThrowIfUnusable()
    {
        ObjectDisposedException.ThrowIf(_isClosed, this);
        if (_failure is not null)
        {
            throw new IOException(
                $"The log in {_directory} accepts no more writes after a failure ({_failure.Message}). Restart the node.", _failure);
        }
    }

    /// <summary>Validates a change before any part of its batch is written. Returns whether the change is empty.</summary>
    private bool Check(Persist persist)
    {
        if (!_tails.TryGetValue(persist.Group, out GroupLogState? tail))
            _tails.Add(persist.Group, tail = new GroupLogState());
        string? wrong = null;
        if (persist.State is { } state)
            wrong = tail.Take(state) ?? CheckSize(RecordBuffer.SizeOf(state));
        if (persist.Base is { } place)
            wrong ??= Rebase(tail, place);
        if (persist.TruncateFrom != 0)
            wrong ??= tail.Truncate(persist.TruncateFrom);
        foreach (Entry entry in persist.Entries)
            wrong ??= tail.Take(entry) ?? CheckSize(RecordBuffer.SizeOf(entry));
        if (wrong is null && persist.LastIndex != tail.LastIndex)
            wrong = $"the last entry should be {persist.LastIndex}, but is {tail.LastIndex}";
        return wrong is null
            ? persist is { State: null, Base: null, TruncateFrom: 0, Entries.IsEmpty: true }
            : throw new InvalidOperationException($"The log rejects change {persist.Sequence} of group {persist.Group}: {wrong}.");
    }

    private string? CheckSize(long sizeBytes) => sizeBytes <= _options.MaxRecordBytes
        ? null
        : $"a record of {sizeBytes} bytes exceeds the limit of {_options.MaxRecordBytes}";

    /// <summary>
    /// Writes state, base, truncation and entries in this order, so that every prefix of the records is a valid earlier state.
    /// </summary>
    private void Encode(Persist persist)
    {
        GroupLogState tail = _encoded.TryGetValue(persist.Group, out GroupLogState? known)
            ? known
            : _encoded[persist.Group] = new GroupLogState();
        if (persist.State is { } state)
        {
            MakeRoom();
            _buffer.Add(persist.Group, state);
            tail.Take(state);
        }

        if (persist.Base is { } place)
        {
            MakeRoom();
            PositionKind kind = place.IsReset ? PositionKind.Reset : PositionKind.Compacted;
            _buffer.Add(persist.Group, kind, new LogPosition(place.Index, place.Term));
            Rebase(tail, place);
            _wasReset |= place.IsReset;
        }

        if (persist.TruncateFrom != 0)
        {
            MakeRoom();
            _buffer.AddTruncation(persist.Group, persist.TruncateFrom);
            tail.Truncate(persist.TruncateFrom);
        }

        foreach (Entry entry in persist.Entries)
        {
            MakeRoom();
            _buffer.Add(persist.Group, entry);
            tail.Take(entry);
        }
    }

    private static string? Rebase(GroupLogState tail, LogBase place) =>
        place.IsReset ? tail.Reset(new LogPosition(place.Index, place.Term)) : tail.Compact(new LogPosition(place.Index, place.Term));
}
