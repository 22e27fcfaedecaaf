using ActorQuorum.Etcd;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// A group of consecutive writes to the Akka.Persistence journal. Epochs give events a global order, and thus offsets, without a counter on
/// which all writers would conflict. This type also defines the layout of an offset.
/// </summary>
/// <remarks>
/// <code>bits 62…32  epoch number
/// bits 31…21  middle field: the write's revision minus the epoch's start, or an era marker
/// bits 20…0   the event's position in its write</code>
/// <para>A client that writes with a transaction cannot know its revision in advance, so index keys begin with the epoch number, and
/// readers sort each epoch by revision. The transaction commits only if its epoch is current and the previous transaction committed fewer
/// than <see cref="MaxRevisions"/> revisions after the epoch's start, which limits an epoch's size.</para>
/// <para>The dedicated append command (<c>AppendApplier</c>) writes the same index entries, but chooses the offsets itself. It
/// normally fills the middle field with an era marker, a number above <see cref="MaxRevisions"/> that identifies the Raft cluster which
/// issued the offset.</para>
/// </remarks>
/// <param name="Number">The version of the journal's epoch key, which a writer puts to begin the next epoch.</param>
/// <param name="Start">The revision at which the epoch key was written.</param>
internal sealed record Epoch(int Number, long Start)
{
    /// <summary>The length of an epoch in revisions, and the highest value of an offset's middle field that is not an era marker.</summary>
    public const int MaxRevisions = 1024;
    public const int PositionBits = 21;
    public const long PositionMask = (1L << PositionBits) - 1;
    private const int NumberShift = 32;

    /// <summary>The epoch of a journal whose epoch key does not exist yet.</summary>
    public static Epoch First { get; } = new(0, 0);

    /// <summary>The first transaction at or after this revision is the last of the epoch.</summary>
    public long End => Start + MaxRevisions;

    public static Epoch Read(RangeResponse response) =>
        response.Kvs is [var entry] ? new(checked((int)entry.Version), entry.ModRevision) : First;

    public static int GetNumber(long offset) => (int)(offset >> NumberShift);

    /// <summary>
    /// Returns the middle bits of an offset: a relative revision up to <see cref="MaxRevisions"/>, or an era marker above that.
    /// </summary>
    public static int GetMarker(long offset) => (int)((uint)offset >> PositionBits);

    public static long ToOffset(int number, long marker, long position) => GetOffsetBefore(number) | (marker << PositionBits) | position;

    /// <summary>Returns the offset that comes before all events of an epoch, and after those of earlier epochs.</summary>
    public static long GetOffsetBefore(int number) => (long)number << NumberShift;

    /// <summary>Returns the offset of the last event of the record that an index entry points to.</summary>
    public static long GetLastOffset(int number, KeyValue indexEntry)
    {
        var reader = new PackedReader(indexEntry);
        var start = reader.Number();
        var position = reader.Number();
        return ToOffset(number, Math.Min(indexEntry.CreateRevision - start, MaxRevisions), position);
    }
}
