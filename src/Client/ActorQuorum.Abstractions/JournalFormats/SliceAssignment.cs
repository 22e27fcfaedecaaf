using System.Numerics;
using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// The slices (groups of persistence IDs) that the <see cref="JournalMap"/> of a journal on several clusters assigns to one of
/// them. It is stored separately from the map and kept short, because every append reads it.
/// </summary>
/// <param name="JournalId">The <see cref="JournalMap.JournalId"/>.</param>
/// <param name="Id">This cluster's <see cref="JournalCluster.Id"/>.</param>
/// <param name="RaftId">
/// The ID of the Raft cluster that may serve these slices. A restore changes a cluster's ID, which is how it is detected.
/// </param>
/// <param name="Version">The version of the map that is stored next to this value.</param>
/// <param name="Owned">A bitmap of the slices for which this cluster accepts writes.</param>
/// <param name="Inherited">A bitmap of the owned slices that can have earlier events in other clusters.</param>
internal sealed record SliceAssignment(long JournalId, long Id, long RaftId, long Version, byte[] Owned, byte[] Inherited)
{
    private const int BitmapBytes = Slices.Count / 8;

    /// <summary>
    /// A bitmap of the settled slices: those for which the metadata of every persistence ID (<see cref="IdRecord"/>) has been copied here
    /// from the former owners. Null until the first <see cref="SettleSlicesStep"/>.
    /// </summary>
    public byte[]? Settled { get; init; }

    /// <summary>
    /// A hash that changes whenever the share does. A client sends it with a read, so that no second read is needed to check that its
    /// routing is current.
    /// </summary>
    public long Token => JournalRouting.ToToken(Id, RaftId, Version, Settled?.Sum(bits => BitOperations.PopCount(bits)) ?? -1);

    public static SliceAssignment Create(JournalMap map, long id, long raftId)
    {
        var share = new SliceAssignment(map.JournalId, id, raftId, map.Version, new byte[BitmapBytes], new byte[BitmapBytes]);
        foreach (var slice in map.GetSlicesOf(map.Find(id)))
        {
            Add(share.Owned, slice);
            if (map.GetOwnerHistory(slice).Count > 1) Add(share.Inherited, slice);
        }

        return share;
    }

    /// <exception cref="InvalidDataException">The value is corrupt.</exception>
    public static SliceAssignment Decode(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var reader = new PackedReader(key, value);
        var share = new SliceAssignment(
            JournalId: reader.FixedNumber(), Id: reader.FixedNumber(), RaftId: reader.FixedNumber(), Version: reader.Number(),
            Owned: reader.Bytes().ToArray(), Inherited: reader.Bytes().ToArray());

        // The optional last field is a bitmap of 128 bytes, whose length is the two-byte varint 0x80 0x01.
        if (reader.Rest.Length == 2 + BitmapBytes && reader.Rest is [0x80, 1, ..])
            share = share with { Settled = reader.Bytes().ToArray() };
        return share.Owned.Length == BitmapBytes && share.Inherited.Length == BitmapBytes ? share : throw reader.Corrupt();
    }

    public bool Owns(int slice) => Contains(Owned, slice);

    public bool Inherits(int slice) => Contains(Inherited, slice);

    /// <summary>
    /// Whether a persistence ID of this slice that has no record here is known to have none in any earlier cluster either.
    /// </summary>
    public bool IsSettled(int slice) => Settled is not null && Contains(Settled, slice);

    /// <summary>Returns the share with all owned slices marked as settled.</summary>
    public SliceAssignment Settle() => this with { Settled = [.. Owned.Select((bits, i) => (byte)(bits | (Settled?[i] ?? 0)))] };

    public byte[] Encode()
    {
        var writer = new PackedWriter().FixedNumber(JournalId).FixedNumber(Id).FixedNumber(RaftId).Number(Version);
        writer.Bytes(Owned).Bytes(Inherited);
        if (Settled is not null) writer.Bytes(Settled);
        return writer.Written.ToArray();
    }

    private static bool Contains(byte[] bitmap, int slice) => (bitmap[slice / 8] & (1 << (slice % 8))) != 0;

    private static void Add(byte[] bitmap, int slice) => bitmap[slice / 8] |= (byte)(1 << (slice % 8));
}
