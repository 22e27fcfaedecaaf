using System.Buffers.Binary;

namespace ActorQuorum.Commands;

/// <summary>
/// Identifies one write in a write session, which is the numbered sequence of one sender's writes. All retries of the write carry the same
/// value, so that the cluster applies it only once (client sessions, Raft dissertation §6.3).
/// </summary>
/// <param name="Session">A random id that the sender has chosen.</param>
/// <param name="Number">The write's number within the session.</param>
/// <param name="Floor">
/// The lowest number for which the sender still awaits a response. The cluster discards the cached results of lower numbers.
/// </param>
/// <param name="Since">
/// A log index that was committed before the first attempt, so the write can only have been applied after it. It lets the cluster tell a
/// new write from one whose result has expired: if no result from after this index has expired, a write without a stored result must be
/// new. A session therefore needs no log entry to register it.
/// </param>
internal readonly record struct WriteNumber(long Session, long Number, long Floor, long Since)
{
    public const int SizeBytes = (3 * sizeof(long)) + sizeof(uint);

    /// <summary>Whether the session belongs to a node, which uses it for all its callers. Otherwise it belongs to one user.</summary>
    public bool IsFromNode { get; init; }

    public static bool TryRead(ReadOnlySpan<byte> bytes, out WriteNumber write)
    {
        write = default;
        if (bytes.Length < SizeBytes) return false;
        var (number, distance) = (BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]), BinaryPrimitives.ReadUInt32LittleEndian(bytes[24..]));
        write = new(
            BinaryPrimitives.ReadInt64LittleEndian(bytes), number, number - distance, BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]));
        return number >= distance && write.Since >= 0;
    }

    /// <summary>Writes the session, the number, <see cref="Since"/> (8 bytes each), and the distance to the floor (4 bytes).</summary>
    public void WriteTo(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Session);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], Number);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], Since);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[24..], (uint)Math.Min(Number - Floor, uint.MaxValue));
    }
}
