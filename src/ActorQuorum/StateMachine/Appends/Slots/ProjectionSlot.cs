using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Appends.Slots;

/// <summary>The slices after the previous item, and the last offset of this cluster that a projection has handled for them.</summary>
internal readonly record struct PassedSlices(int LastSlice, long Offset);

/// <summary>
/// Tells a cluster which events a projection still needs, like a replication slot of PostgreSQL. These fields begin the value. The rest
/// belongs to the programs, and the state machine does not read it.
/// </summary>
/// <param name="Tag">The tag of its events, or null for all.</param>
/// <param name="MaxKeptBytes">The limit for the deleted events that it holds back. With zero, deletes ignore the slot.</param>
/// <param name="Passed">Its position, for all slices in their order.</param>
internal sealed record ProjectionSlot(string? Tag, long MaxKeptBytes, List<PassedSlices> Passed)
{
    public const int MaxPerJournal = 1024;
    public const int MaxValueBytes = 64 << 10;
    public const long HighestLimitBytes = 1L << 30;

    public static List<PassedSlices> At(long offset) => [new(Slices.Count - 1, offset)];

    public static ProjectionSlot Read(ref PackedReader reader)
    {
        var slot = new ProjectionSlot(reader.Number() == 0 ? null : reader.Text(), reader.Number(), []);
        for (var count = reader.Count(); count > 0; count--) slot.Passed.Add(new((int)reader.Number(), reader.Number()));
        return slot is { Passed: [.., { LastSlice: Slices.Count - 1 }], MaxKeptBytes: >= 0 and <= HighestLimitBytes }
            ? slot
            : throw reader.Damaged();
    }

    public PackedWriter WriteTo(PackedWriter writer)
    {
        writer.Number(Tag is null ? 0 : 1);
        if (Tag is not null) writer.Text(Tag);
        writer.Number(MaxKeptBytes).Number(Passed.Count);
        foreach (var (lastSlice, offset) in Passed) writer.Number(lastSlice).Number(offset);
        return writer;
    }

    public bool Needs(KeyName id, long offset)
    {
        var slice = Slices.Of(id);
        return offset > Passed.Find(next => next.LastSlice >= slice).Offset;
    }
}

/// <summary>The counts of a slot. Only the state machine writes them, so a delete never competes with a change of the slot.</summary>
/// <param name="KeptBytes">The size of the kept records.</param>
/// <param name="Losses">How often a needed record did not fit.</param>
/// <param name="Erasures">How often an erasure has begun.</param>
internal readonly record struct SlotAccount(long KeptBytes, long Losses, long Erasures)
{
    /// <summary>A kept record counts this much besides its value.</summary>
    public const int KeyBytes = 256;

    /// <summary>An empty value stands for a missing key.</summary>
    public static SlotAccount Decode(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty) return default;
        var reader = new PackedReader(key, value);
        return new(reader.Number(), reader.Number(), reader.Number());
    }

    public byte[] Encode() => new PackedWriter().Number(KeptBytes).Number(Losses).Number(Erasures).Written.ToArray();
}
