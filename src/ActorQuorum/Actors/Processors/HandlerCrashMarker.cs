using System.Buffers.Binary;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// Prevents crash loops caused by a processor (a user's command handler). <see cref="HandlerThread"/> records in this marker file which
/// handler call is running, so that after a restart the node does not repeat a call that crashed the process.
/// </summary>
/// <remarks>
/// The file is a sequence of 64-bit records: a call ID when a call begins, <see cref="Returned"/> when it has returned, and
/// <see cref="ProcessEnded"/> after each call that an earlier process died in. Nothing is flushed, because the OS page cache survives a
/// process crash. Disk errors are ignored (docs/internals/formats.md, "Hint files").
/// </remarks>
internal sealed class HandlerCrashMarker : IDisposable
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
    public HandlerCrashMarker(IFileSystem? files, string root)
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

    /// <summary>
    /// The calls that were running when the node's previous processes died, oldest first. Only an unbroken series of crashes counts, so the
    /// list is empty if the last process exited outside a call.
    /// </summary>
    public ReadOnlySpan<long> FatalCalls => _fatalCalls;

    /// <summary>
    /// Records the start of a call. Its ID is a log index, or a number below -1 for a command that is not in the log yet.
    /// </summary>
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

        // If the last record is a call ID, the last process died in that call. Earlier fatal calls are each followed by ProcessEnded.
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
            catch (Exception e) when (e.IsIOError)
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
