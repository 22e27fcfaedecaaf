using System.Buffers.Binary;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>Reads one chunk of a snapshot that is being sent, on the disk thread.</summary>
internal sealed class ChunkRead(IFile file, long offset, int length)
{
    public long Offset => offset;

    /// <summary>Null if the read has failed, or has only come closer to the offset at which a transfer resumes.</summary>
    public byte[]? Bytes { get; private set; }

    /// <summary>A <see cref="ValueUnavailableException"/> or a <see cref="SnapshotDamagedException"/>, or null.</summary>
    public IOException? Damage { get; private set; }

    /// <summary>Returns the transfer id, which is the first eight bytes of the hash at the end of the stored file.</summary>
    public static ulong ReadTransferId(IFile file)
    {
        var stored = (file as ExpandedSnapshot)?.Index ?? file;
        Span<byte> hash = stackalloc byte[SnapshotFormat.HashBytes];
        stored.Read(stored.Length - hash.Length, hash);
        return BinaryPrimitives.ReadUInt64LittleEndian(hash);
    }

    public void Run()
    {
        try
        {
            if (file is ExpandedSnapshot expanded && !expanded.Seek(offset, SnapshotDisk.PieceBytes)) return;
            var bytes = new byte[length];
            file.Read(offset, bytes);
            Bytes = bytes;
        }
        catch (IOException damage) when (damage is ValueUnavailableException or SnapshotDamagedException)
        {
            Damage = damage;
        }
    }
}
