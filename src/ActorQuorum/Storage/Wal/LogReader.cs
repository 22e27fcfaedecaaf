using System.Buffers.Binary;
using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// Reads entries back from the segments of a <see cref="WriteAheadLog"/>, for example for a lagging follower. Any thread can use it while
/// the log is being written.
/// </summary>
internal sealed class LogReader(IFileSystem files, string directory, Dictionary<int, EntryPositions> positions)
{
    /// <summary>The writer holds this lock for a whole batch, so that a reader never sees a position before its record.</summary>
    public Lock Gate { get; } = new();

    /// <summary>Returns the positions of a group. The caller must hold <see cref="Gate"/>.</summary>
    public EntryPositions GetPositions(int group) => positions.TryGetValue(group, out var found) ? found : positions[group] = new();

    /// <inheritdoc cref="ILogStore.Read"/>
    public ImmutableArray<Entry> Read(int group, long from, long last, int sizeBytes)
    {
        var offsets = Find(group, from, last, sizeBytes, out var segment);
        try
        {
            var path = Path.Combine(directory, SegmentHeader.GetFileName(segment));
            return offsets.Count == 0 ? [] : ReadSegment(path, from, offsets);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && Find(group, from, from, 1, out _).Count == 0)
        {
            // A snapshot has replaced the entry in the meantime, and its segment was deleted.
            return [];
        }
    }

    private List<int> Find(int group, long from, long last, int sizeBytes, out long segment)
    {
        lock (Gate) return GetPositions(group).Find(from, last, sizeBytes, out segment);
    }

    /// <summary>Reads the entries at ascending offsets, stopping before the first corrupt one.</summary>
    /// <exception cref="StorageDamagedException">The first entry is corrupt.</exception>
    private ImmutableArray<Entry> ReadSegment(string path, long firstIndex, List<int> offsets)
    {
        using var file = files.OpenRead(path);
        Span<byte> header = stackalloc byte[SegmentHeader.SizeBytes];
        _ = SegmentHeader.Read(header[..file.Read(0, header)], path, out var crc);

        // The buffer must reach to the end of the last record. If that record's length field points past the end of the file, it is
        // corrupt, so leave the record out rather than allocate a huge buffer.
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
                var corruption = Record.TryRead(bytes, Math.Min(offset - offsets[0], bytes.Length), crc, out var record);
                if (corruption is null && RecordPayload.TryReadEntry(record.Payload) is { } entry
                    && entry.Index == firstIndex + entries.Count)
                    entries.Add(entry);
                else if (entries.Count > 0) break;
                else throw new StorageDamagedException(path, offset, corruption ?? $"the record is not entry {firstIndex}");
            }

            return entries.DrainToImmutable();
        }
        finally
        {
            BufferPool.Return(buffer);
        }
    }
}
