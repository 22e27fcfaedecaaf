using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// A group of consecutive writes to the Akka.Persistence journal. Epochs give events a global order, and thus offsets, without a counter on
/// which all writers would conflict. This type also defines the layout of an offset.
/// </summary>
/// <remarks>
/// An offset consists of the epoch number (31 bits), the revision relative to the epoch's start (11 bits) and the event's position in its
/// write (<see cref="PositionBits"/> bits). A writer cannot know its transaction's revision in advance, so index keys begin with the epoch
/// number, and readers sort each epoch by revision. A transaction commits only if its epoch is current and the previous transaction
/// committed less than <see cref="Revisions"/> after the epoch's start, which limits an epoch's size. An <see cref="AppendApplier"/> writes
/// the same entries, but chooses the offsets itself and can put an era marker (see <see cref="IssuedOffsets"/>) into the middle bits.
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

    /// <summary>
    /// Returns the middle bits of an offset: a relative revision up to <see cref="Revisions"/>, or an era marker above that.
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
        return ToOffset(number, Math.Min(indexEntry.CreateRevision - start, Revisions), position);
    }

    /// <summary>Encodes the value of an index entry from the position of the record's last event within its transaction.</summary>
    public ByteString EncodeIndexValue(int lastPosition) => new PackedWriter().Number(Start).Number(lastPosition).ToValue();
}
