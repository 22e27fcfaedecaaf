using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Requests;

/// <summary>A request for a fresh snapshot to export, for example as a backup.</summary>
/// <param name="Ready">Called by the MaintenanceActor with the snapshot. The receiver must dispose the snapshot.</param>
/// <param name="Failed">Receives the reason if there is no snapshot.</param>
internal sealed record ExportRequest(Action<SnapshotExport> Ready, Action<QuorumError, string> Failed);

/// <summary>
/// An open snapshot that is being exported, which one thread at a time can read. Its file is retained until this object is disposed, unless
/// the node aborts the export to reclaim disk space.
/// </summary>
internal sealed class SnapshotExport(SnapshotFile snapshot, IFile file, Action<SnapshotExport> onDisposed) : IDisposable
{
    private readonly CancellationTokenSource _aborted = new();
    private readonly ReaderThreads _threads = new();
    private volatile string? _reason;
    private int _isDisposed;

    public SnapshotFile Snapshot => snapshot;

    public SnapshotHeader Header => snapshot.Header;

    public long SizeBytes { get; } = file.Length;

    /// <summary>Cancelled when the node has to reclaim the file's disk space. The reader must then dispose this object.</summary>
    public CancellationToken Aborted => _aborted.Token;

    /// <summary>Reads at an offset. Returns fewer bytes than requested only at the end.</summary>
    /// <exception cref="QuorumException">The export was aborted to reclaim disk space.</exception>
    public int Read(long offset, Span<byte> buffer)
    {
        ThrowIfAborted();
        try
        {
            return file.Read(offset, buffer);
        }
        catch (ValueUnavailableException failure)
        {
            throw failure.Problem == ValueProblem.Deleted
                ? new QuorumException(QuorumError.Stopped, "the node has stopped", failure)
                : new QuorumException(
                    QuorumError.Refused,
                    "a value on this member's disk is corrupt; save the snapshot from another member, or retry when the value is repaired",
                    failure);
        }
    }

    /// <summary>Like <see cref="Read"/>, but runs on a dedicated thread, which may block on the disk.</summary>
    public Task<int> ReadAsync(long offset, byte[] buffer) => _threads.RunAsync(() => Read(offset, buffer), CancellationToken.None);

    public void ThrowIfAborted()
    {
        if (_reason is { } reason) throw new QuorumException(QuorumError.NoSpace, reason);
    }

    /// <summary>Notifies readers that the file is about to be deleted.</summary>
    public void Abort(string reason)
    {
        _reason = reason;

        // The readers' continuations must not run on this thread.
        _ = _aborted.CancelAsync();
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return;
        file.Dispose();
        onDisposed(this);
    }
}
