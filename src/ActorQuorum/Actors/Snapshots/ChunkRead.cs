using System.Buffers.Binary;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>Computes a checksum over a chunk's offset and bytes.</summary>
internal static class SnapshotChunks
{
    public static uint ComputeCrc(long offset, ReadOnlySpan<byte> bytes)
    {
        Span<byte> offsetBytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(offsetBytes, offset);
        return Crc32C.Append(Crc32C.Append(0, offsetBytes), bytes);
    }
}

/// <summary>
/// A disk thread job that reads one chunk of a snapshot for <see cref="SnapshotSender"/>. The file may be an
/// <see cref="ExpandedSnapshot"/>, whose bytes are generated on demand from the store's SSTables and value files, so that measuring it or
/// seeking in it takes several jobs.
/// </summary>
internal sealed class ChunkRead(IFile file, long offset, int length)
{
    public long Offset => offset;

    /// <summary>How many bytes before the offset must stay readable, because the sender may have to resend them.</summary>
    public int InFlightBytes { get; init; }

    /// <summary>The chunk. Null if the read has failed, or if the job has only made progress in seeking to the offset.</summary>
    public byte[]? Bytes { get; private set; }

    /// <summary>A <see cref="ValueUnavailableException"/> or a <see cref="SnapshotDamagedException"/>, or null.</summary>
    public IOException? Corruption { get; private set; }

    /// <summary>
    /// Returns the transfer ID: the first 8 bytes of the stored file's hash, XORed with the base revision of an incremental transfer.
    /// </summary>
    public static ulong ReadTransferId(IFile file)
    {
        var stored = (file as ExpandedSnapshot)?.StoredFile ?? file;
        Span<byte> hash = stackalloc byte[SnapshotFormat.HashBytes];
        stored.Read(stored.Length - hash.Length, hash);
        return BinaryPrimitives.ReadUInt64LittleEndian(hash) ^ (ulong)((file as ExpandedSnapshot)?.Since ?? 0);
    }

    /// <summary>
    /// Performs one step of computing the snapshot's length. Returns the exception if it finds corruption, and otherwise null.
    /// </summary>
    public static IOException? Measure(ExpandedSnapshot file)
    {
        try
        {
            file.Measure(MaintenanceDiskQueue.PieceBytes);
            return null;
        }
        catch (IOException corruption) when (corruption is ValueUnavailableException or SnapshotDamagedException)
        {
            return corruption;
        }
    }

    public void Run()
    {
        try
        {
            (file as ExpandedSnapshot)?.Keep(InFlightBytes);
            if (file is ExpandedSnapshot expanded && !expanded.Seek(offset, MaintenanceDiskQueue.PieceBytes)) return;
            var bytes = new byte[length];
            file.Read(offset, bytes);
            Bytes = bytes;
        }
        catch (IOException corruption) when (corruption is ValueUnavailableException or SnapshotDamagedException)
        {
            Corruption = corruption;
        }
    }
}
