using ActorQuorum.Requests;

namespace ActorQuorum.Node.Backups;

/// <summary>
/// A thread-safe owner of the exported snapshot that a backup reads. Any thread can dispose it without blocking, even while the backup's
/// thread hangs in a write, and a read in progress releases the snapshot when it returns. It disposes itself when the node needs the
/// snapshot's disk space.
/// </summary>
internal sealed class HeldSnapshot : IDisposable
{
    private readonly Lock _gate = new();
    private readonly SnapshotExport _export;
    private bool _isReading;
    private bool _isReleased;

    public HeldSnapshot(SnapshotExport export)
    {
        _export = export;
        export.Aborted.Register(Dispose);
    }

    public long SizeBytes => _export.SizeBytes;

    public BackupOrigin Origin => BackupOrigin.Of(_export.Header);

    /// <inheritdoc cref="SnapshotExport.Read"/>
    public int Read(long offset, Span<byte> buffer)
    {
        lock (_gate)
        {
            _export.ThrowIfAborted();
            ObjectDisposedException.ThrowIf(_isReleased, this);
            _isReading = true;
        }

        try
        {
            return _export.Read(offset, buffer);
        }
        finally
        {
            lock (_gate)
            {
                _isReading = false;
                if (_isReleased) _export.Dispose();
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isReleased = true;
            if (!_isReading) _export.Dispose();
        }
    }
}
