using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.StateMachine.Snapshots;

/// <summary>
/// Presents a self-contained snapshot as a backup: the same file with an empty <see cref="TokenKeyTrailer"/> and matching checksums. The
/// bytes are generated as they are read, so reading backward starts over. This class is not thread-safe.
/// </summary>
/// <param name="snapshot">The snapshot. It is closed with this object.</param>
/// <param name="path">The path of the snapshot, for error messages.</param>
internal sealed class RedactedSnapshot(IFile snapshot, string path) : ReadOnlyFile
{
    private Copy? _copy;

    public override long Length => snapshot.Length;

    /// <exception cref="SnapshotDamagedException">The snapshot is corrupt.</exception>
    public override int Read(long offset, Span<byte> into)
    {
        if (_copy is null || offset < _copy.Output.Start)
        {
            _copy?.Dispose();
            _copy = null;
            _copy = new(snapshot, path);
        }

        _copy.Output.KeepFrom = offset;
        while (_copy.Output.Length < Math.Min(offset + into.Length, Length)) _copy.Continue();
        return _copy.Output.Read(offset, into);
    }

    public override void Dispose()
    {
        _copy?.Dispose();
        snapshot.Dispose();
    }

    /// <summary>One pass over the snapshot. It buffers the last bytes that it has read, because those may be the key.</summary>
    private sealed class Copy : IDisposable
    {
        // Disposing a reader would close the snapshot.
        private readonly SnapshotReader _reader;
        private readonly SnapshotWriter _writer;
        private readonly int _keyBytes;
        private byte[] _heldBack = [];

        public Copy(IFile snapshot, string path)
        {
            // The copy computes its own hash.
            (snapshot as ExpandedSnapshot)?.SkipsHash = true;
            var level = StateHeader.Read(new SnapshotReader(snapshot, path, withHash: false)).Level;
            _keyBytes = TokenKeyTrailer.IsPresent(level) ? TokenKeyTrailer.SizeBytes : 0;
            _reader = new(snapshot, path, withHash: false);
            _writer = new(Output, _reader.Header);
        }

        public FileWindow Output { get; } = new();

        /// <summary>Copies the next block, or completes the file.</summary>
        public void Continue()
        {
            var block = _reader.ReadSome();
            if (block.IsEmpty)
            {
                _writer.Write(new byte[_heldBack.Length]);
                _writer.Complete();
                return;
            }

            // The key can begin in the previous block.
            if (block.Length < _keyBytes) block = (byte[])[.. _heldBack, .. block];
            else _writer.Write(_heldBack);
            _writer.Write(block[..^_keyBytes]);
            _heldBack = block[^_keyBytes..].ToArray();
        }

        public void Dispose() => _writer.Dispose();
    }
}
