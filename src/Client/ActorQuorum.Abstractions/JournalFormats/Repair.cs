using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// Records that a persistence ID was erased in order to be imported again, so that a query which may have returned its events fails instead
/// of returning them twice. It does not contain the ID or its tags.
/// </summary>
/// <param name="Offset">An offset after the erased events, and before the imported ones.</param>
/// <param name="Slice">The ID's slice.</param>
/// <param name="Tags">A Bloom filter of the erased events' tags: the union of <see cref="Hash"/> for each.</param>
internal readonly record struct Repair(long Offset, int Slice, long Tags)
{
    public const int MaxCount = 64;
    public const long AnyTag = -1;

    public static long Hash(string tag) => 1L << (Slices.Of(KeyName.Of(tag)) % 64);

    /// <summary>Decodes the value of <see cref="PersistenceKeys.Repairs"/>, which is empty if the key is missing.</summary>
    /// <exception cref="InvalidDataException">The value is corrupt.</exception>
    public static List<Repair> DecodeAll(PersistenceKeys keys, ReadOnlySpan<byte> value)
    {
        List<Repair> repairs = [];
        if (value.IsEmpty) return repairs;
        var reader = new PackedReader(keys.Repairs.Span, value);
        while (!reader.IsAtEnd) repairs.Add(new(reader.Number(), (int)reader.Number(), reader.FixedNumber()));
        return repairs;
    }

    /// <summary>Encodes the newest <see cref="MaxCount"/> repairs.</summary>
    public static byte[] EncodeAll(IEnumerable<Repair> repairs)
    {
        var writer = new PackedWriter();
        foreach (var (offset, slice, tags) in repairs.TakeLast(MaxCount)) writer.Number(offset).Number(slice).FixedNumber(tags);
        return writer.Written.ToArray();
    }

    /// <summary>Whether an erased event may have had the tag. Null stands for all events.</summary>
    public bool MayHaveTag(string? tag) => tag is null || (Tags & Hash(tag)) != 0;
}
