using System.Buffers.Binary;
using ActorQuorum.Commands;
using Google.Protobuf;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// The highest offsets of a projection's events and notices that the journal no longer has. A read model that returns to a lower offset
/// cannot catch up. There is one offset for each group of 32 slices, because a worker whose slices were idle has an old offset without
/// lacking anything.
/// </summary>
/// <param name="Value">The offsets as 64-bit integers, or null if nothing was dropped.</param>
internal readonly record struct DroppedOffsets(ByteString? Value)
{
    private const int SlicesPerGroup = 32;
    private const int SizeBytes = Slices.Count / SlicesPerGroup * sizeof(long);

    /// <summary>Reads the offsets at the end of a value, where they are optional.</summary>
    public static DroppedOffsets Read(ref PackedReader reader) => reader.IsAtEnd ? default
        : reader.Bytes() is { Length: SizeBytes } bytes ? new(ByteString.CopyFrom(bytes))
        : throw reader.Corrupt();

    /// <summary>Whether something after <paramref name="offset"/> may have been dropped in one of these slices.</summary>
    public bool HasAnyAfter(long offset, int firstSlice, int lastSlice)
    {
        for (var group = firstSlice / SlicesPerGroup; group <= lastSlice / SlicesPerGroup; group++)
            if (Get(group) > offset)
                return true;
        return false;
    }

    public DroppedOffsets Add(KeyName id, long offset)
    {
        var group = Slices.Of(id) / SlicesPerGroup;
        if (Get(group) >= offset) return this;
        var bytes = Value?.ToByteArray() ?? new byte[SizeBytes];
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(group * sizeof(long)), offset);
        return new(UnsafeByteOperations.UnsafeWrap(bytes));
    }

    private long Get(int group) => Value is null ? 0 : BinaryPrimitives.ReadInt64BigEndian(Value.Span[(group * sizeof(long))..]);
}
