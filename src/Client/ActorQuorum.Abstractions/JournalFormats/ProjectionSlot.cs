using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// The last offset in this cluster that a projection has processed for a range of slices (groups of persistence IDs). The range begins
/// after the previous list item, and ends with <paramref name="LastSlice"/>.
/// </summary>
internal readonly record struct SliceRangeOffset(int LastSlice, long Offset);

/// <summary>
/// Tells a cluster which journal events a projection still needs, like a PostgreSQL replication slot, so that deletes retain those events.
/// These fields are the beginning of the stored value; the rest is client data that the state machine does not read.
/// </summary>
/// <param name="Tag">The tag of its events, or null for all.</param>
/// <param name="MaxKeptBytes">The maximum size of the deleted events that are retained. With zero, deletes ignore the slot.</param>
/// <param name="Positions">The projection's position for all slices, in slice order.</param>
internal sealed record ProjectionSlot(string? Tag, long MaxKeptBytes, List<SliceRangeOffset> Positions)
{
    public const int MaxPerJournal = 1024;
    public const int MaxValueBytes = 64 << 10;

    /// <summary>The highest allowed <see cref="MaxKeptBytes"/>.</summary>
    public const long HighestLimitBytes = 1L << 30;

    /// <summary>Returns positions that place all slices at the same offset.</summary>
    public static List<SliceRangeOffset> At(long offset) => [new(Slices.Count - 1, offset)];

    public static ProjectionSlot Read(ref PackedReader reader)
    {
        var slot = new ProjectionSlot(reader.Number() == 0 ? null : reader.Text(), reader.Number(), []);
        for (var count = reader.Count(); count > 0; count--) slot.Positions.Add(new((int)reader.Number(), reader.Number()));
        return slot is { Positions: [.., { LastSlice: Slices.Count - 1 }], MaxKeptBytes: >= 0 and <= HighestLimitBytes }
            ? slot
            : throw reader.Corrupt();
    }

    public PackedWriter WriteTo(PackedWriter writer)
    {
        writer.Number(Tag is null ? 0 : 1);
        if (Tag is not null) writer.Text(Tag);
        writer.Number(MaxKeptBytes).Number(Positions.Count);
        foreach (var (lastSlice, offset) in Positions) writer.Number(lastSlice).Number(offset);
        return writer;
    }

    /// <summary>Whether the projection has not yet processed the event of this persistence ID at this offset.</summary>
    public bool Needs(KeyName id, long offset)
    {
        var slice = Slices.Of(id);
        return offset > Positions.Find(next => next.LastSlice >= slice).Offset;
    }
}

/// <summary>
/// The counters of a <see cref="ProjectionSlot"/>. They have their own key, which only the state machine writes, so that a delete never
/// conflicts with an update of the slot.
/// </summary>
/// <param name="KeptBytes">The size of the retained event records and erasure notices.</param>
/// <param name="Losses">The number of needed records and notices that exceeded the limit and were not retained.</param>
/// <param name="Erasures">The number of erasures of persistence IDs that have begun.</param>
internal readonly record struct SlotCounters(long KeptBytes, long Losses, long Erasures)
{
    /// <summary>The overhead that is counted for each retained record, in addition to its value.</summary>
    public const int KeyBytes = 256;

    public DroppedOffsets Dropped { get; init; }

    /// <summary>An empty value stands for a missing key.</summary>
    public static SlotCounters Decode(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty) return default;
        var reader = new PackedReader(key, value);
        return new(reader.Number(), reader.Number(), reader.Number()) { Dropped = DroppedOffsets.Read(ref reader) };
    }

    public byte[] Encode()
    {
        var writer = new PackedWriter().Number(KeptBytes).Number(Losses).Number(Erasures);
        return (Dropped.Value is { } dropped ? writer.Bytes(dropped.Span) : writer).Written.ToArray();
    }
}
