using System.Buffers.Binary;
using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Log;

/// <summary>Reads entries back from a segment while the log is being written.</summary>
internal static class SegmentReader
{
    /// <summary>Reads the entries at ascending offsets, up to the first damaged one.</summary>
    /// <exception cref="StorageDamagedException">The first entry is damaged.</exception>
    public static ImmutableArray<Entry> Read(IFileSystem files, string path, long firstIndex, List<int> offsets)
    {
        using var file = files.OpenRead(path);
        Span<byte> header = stackalloc byte[SegmentHeader.SizeBytes];
        _ = SegmentHeader.Read(header[..file.Read(0, header)], path, out var crc);

        // A damaged length must not choose the size of the buffer.
        file.Read(offsets[^1], header[..sizeof(uint)]);
        var lastBytes = Record.PrefixBytes + (long)BinaryPrimitives.ReadUInt32LittleEndian(header);
        var size = offsets[^1] - offsets[0] + (int)(lastBytes <= file.Length - offsets[^1] ? lastBytes : 0);
        var buffer = BufferPool.Rent(size);
        try
        {
            ReadOnlySpan<byte> bytes = buffer.AsSpan(0, file.Read(offsets[0], buffer.AsSpan(0, size)));
            var entries = ImmutableArray.CreateBuilder<Entry>(offsets.Count);
            foreach (var offset in offsets)
            {
                var damage = Record.TryRead(bytes, Math.Min(offset - offsets[0], bytes.Length), crc, out var record);
                if (damage is null && RecordPayload.TryReadEntry(record.Payload) is { } entry && entry.Index == firstIndex + entries.Count)
                    entries.Add(entry);
                else if (entries.Count > 0) break;
                else throw new StorageDamagedException(path, offset, damage ?? $"the record is not entry {firstIndex}");
            }

            return entries.DrainToImmutable();
        }
        finally
        {
            BufferPool.Return(buffer);
        }
    }
}
