using System.Buffers.Binary;

namespace ActorQuorum.Compatibility.Frames;

/// <summary>
/// The message types of the connection protocol that <see cref="FrameNetwork"/> runs over an application's <c>IFrameTransport</c>.
/// </summary>
internal enum FrameKind : byte
{
    /// <summary>Requests a connection. The payload is the sender's peer address.</summary>
    Open = 1,
    Accept = 2,
    Data = 3,
    Close = 4,
}

/// <summary>
/// The header of each frame that <see cref="FrameNetwork"/> sends: the magic bytes <c>AQFC</c>, the kind, and six little-endian 64-bit
/// numbers.
/// </summary>
/// <param name="Kind">The purpose of the frame.</param>
/// <param name="ClusterId">The sender's cluster.</param>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Source">The sender's ID for the connection.</param>
/// <param name="Target">The receiver's ID for the connection, or zero until it is known.</param>
/// <param name="Number">The sequence number of a data frame within its connection, starting at 1.</param>
internal readonly record struct FrameHeader(
    FrameKind Kind, ulong ClusterId, MemberId From, MemberId To, ulong Source, ulong Target, ulong Number)
{
    public const int SizeBytes = NumbersOffset + (6 * sizeof(ulong));

    private const int KindOffset = 4;
    private const int NumbersOffset = KindOffset + 1;

    private static ReadOnlySpan<byte> Magic => "AQFC"u8;

    /// <summary>Returns null if the bytes do not start with a header.</summary>
    public static FrameHeader? Read(ReadOnlySpan<byte> frame) => frame.Length < SizeBytes || !frame.StartsWith(Magic)
        ? null
        : new((FrameKind)frame[KindOffset], ReadNumber(frame, 0), new(ReadNumber(frame, 1)), new(ReadNumber(frame, 2)),
            ReadNumber(frame, 3), ReadNumber(frame, 4), ReadNumber(frame, 5));

    public byte[] CreateFrame(ReadOnlySpan<byte> payload)
    {
        var frame = new byte[SizeBytes + payload.Length];
        Magic.CopyTo(frame);
        frame[KindOffset] = (byte)Kind;
        ReadOnlySpan<ulong> numbers = [ClusterId, From.Value, To.Value, Source, Target, Number];
        for (var i = 0; i < numbers.Length; i++) BinaryPrimitives.WriteUInt64LittleEndian(frame.AsSpan(GetOffset(i)), numbers[i]);
        payload.CopyTo(frame.AsSpan(SizeBytes));
        return frame;
    }

    private static ulong ReadNumber(ReadOnlySpan<byte> frame, int index) =>
        BinaryPrimitives.ReadUInt64LittleEndian(frame[GetOffset(index)..]);

    private static int GetOffset(int index) => NumbersOffset + (index * sizeof(ulong));
}
