using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>A run of consecutive journal transactions. Epochs order the indexes without a counter that all writers compete for.</summary>
/// <remarks>
/// The revision of a transaction gives the order, but a writer cannot put it into a key. So index keys begin with the epoch's number,
/// and readers sort each epoch by revision. A transaction commits only if its epoch is current, and if the previous one committed less
/// than <see cref="Revisions"/> after the epoch's start. This limits an epoch's size, and lets an offset fit into 63 bits.
/// An <see cref="AppendRun"/> writes the same entries, but chooses their offsets itself.
/// </remarks>
/// <param name="Number">The version of the epoch key.</param>
/// <param name="Start">The revision at which the epoch key was written.</param>
internal sealed record Epoch(int Number, long Start)
{
    public const int Revisions = 1024;
    public const int PositionBits = 21;
    public const long PositionMask = (1L << PositionBits) - 1;
    private const int NumberShift = 32;

    /// <summary>The epoch of a journal whose epoch key does not exist yet.</summary>
    public static Epoch First { get; } = new(0, 0);

    /// <summary>The first transaction at or after this revision is the last of the epoch.</summary>
    public long End => Start + Revisions;

    public static Epoch Read(RangeResponse response) =>
        response.Kvs is [var entry] ? new(checked((int)entry.Version), entry.ModRevision) : First;

    public static int GetNumber(long offset) => (int)(offset >> NumberShift);

    /// <summary>Returns the middle bits: up to <see cref="Revisions"/> for a transaction, and the mark of an era above that.</summary>
    public static int GetMark(long offset) => (int)((uint)offset >> PositionBits);

    public static long ToOffset(int number, long mark, long position) => GetOffsetBefore(number) | (mark << PositionBits) | position;

    /// <summary>Returns the offset that comes before all events of an epoch, and after those of earlier epochs.</summary>
    public static long GetOffsetBefore(int number) => (long)number << NumberShift;

    /// <summary>Returns the offset of the last event of the record that an index entry points to.</summary>
    public static long GetLastOffset(int number, KeyValue indexEntry)
    {
        var reader = new PackedReader(indexEntry);
        var start = reader.Number();
        var position = reader.Number();
        return ToOffset(number, Math.Min(indexEntry.CreateRevision - start, Revisions), position);
    }

    /// <summary>Encodes the value of an index entry from the position of the record's last event within its transaction.</summary>
    public ByteString EncodeIndexValue(int lastPosition) => new PackedWriter().Number(Start).Number(lastPosition).ToValue();
}
