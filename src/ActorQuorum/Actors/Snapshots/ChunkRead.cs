using System.Buffers.Binary;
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

/// <summary>Reads one chunk of a snapshot that is being sent, on the disk thread.</summary>
internal sealed class ChunkRead(IFile file, long offset, int length)
{
    public long Offset => offset;

    /// <summary>The transfer may have to go back this far.</summary>
    public int InFlightBytes { get; init; }

    /// <summary>Null if the read has failed, or has only come closer to the offset at which a transfer resumes.</summary>
    public byte[]? Bytes { get; private set; }

    /// <summary>A <see cref="ValueUnavailableException"/> or a <see cref="SnapshotDamagedException"/>, or null.</summary>
    public IOException? Damage { get; private set; }

    /// <summary>Returns the transfer id: the start of the stored file's hash, combined with what the transfer leaves out.</summary>
    public static ulong ReadTransferId(IFile file)
    {
        var stored = (file as ExpandedSnapshot)?.Index ?? file;
        Span<byte> hash = stackalloc byte[SnapshotFormat.HashBytes];
        stored.Read(stored.Length - hash.Length, hash);
        return BinaryPrimitives.ReadUInt64LittleEndian(hash) ^ (ulong)((file as ExpandedSnapshot)?.Since ?? 0);
    }

    /// <summary>Takes a step toward the length of a snapshot, and returns any damage.</summary>
    public static IOException? Measure(ExpandedSnapshot file)
    {
        try
        {
            file.Measure(UpkeepDisk.PieceBytes);
            return null;
        }
        catch (IOException damage) when (damage is ValueUnavailableException or SnapshotDamagedException)
        {
            return damage;
        }
    }

    public void Run()
    {
        try
        {
            (file as ExpandedSnapshot)?.Keep(InFlightBytes);
            if (file is ExpandedSnapshot expanded && !expanded.Seek(offset, UpkeepDisk.PieceBytes)) return;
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
