using System.Buffers.Binary;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// Notes in a file which call of a handler is running, so that the next process does not repeat a call that ended this one
/// (docs/internals/formats.md, "Notes"). The system keeps the bytes when a process ends, so nothing is flushed. Disk errors are ignored.
/// </summary>
internal sealed class CallNote : IDisposable
{
    public const string FileName = "calls";

    private const long Returned = 0;
    private const long ProcessEnded = -1;
    private const int MaxFileBytes = 256 << 10;
    private const int MaxFatalCalls = 8;

    private readonly Lock _gate = new();
    private readonly IFileSystem? _files;
    private readonly string _path;
    private readonly long[] _fatalCalls;
    private IFile? _file;
    private bool _isDisposed;

    /// <param name="files">The disk, or null if the node has none.</param>
    /// <param name="root">The data directory.</param>
    public CallNote(IFileSystem? files, string root)
    {
        _files = files;
        _path = Path.Combine(root, FileName);
        _fatalCalls = files is null ? [] : ReadFatalCalls(files);
        foreach (var call in _fatalCalls)
        {
            Append(call);
            Append(ProcessEnded);
        }
    }

    /// <summary>The calls during which the last processes have ended, one after another. Empty if the last one ended otherwise.</summary>
    public ReadOnlySpan<long> FatalCalls => _fatalCalls;

    /// <summary>Notes a call: the index of an entry, or a number below -1 for a command that is in no entry yet.</summary>
    public void Begin(long call) => Append(call);

    public void End() => Append(Returned);

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Close();
        }
    }

    private long[] ReadFatalCalls(IFileSystem files)
    {
        var bytes = HintFile.ReadBytes(files, _path, MaxFileBytes) ?? [];
        var records = new long[bytes.Length / sizeof(long)];
        for (var at = 0; at < records.Length; at++) records[at] = BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(at * sizeof(long)));
        if (records is [] or [.., Returned or ProcessEnded]) return [];
        return [.. records.Where((_, at) => at == records.Length - 1 || records[at + 1] == ProcessEnded).TakeLast(MaxFatalCalls)];
    }

    private void Append(long record)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, record);
        lock (_gate)
        {
            if (_files is null || _isDisposed) return;
            try
            {
                if (_file?.Length >= MaxFileBytes) Close();
                if (_file is null && _files.TryDelete(_path)) _file = _files.Open(_path, create: true);
                _file?.Append(bytes);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                Close();
            }
        }
    }

    private void Close()
    {
        _file?.Dispose();
        _file = null;
    }
}
