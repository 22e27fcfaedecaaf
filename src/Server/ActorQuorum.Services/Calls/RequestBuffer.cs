using System.Buffers;
using ActorQuorum.Commands;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Copies a KV service request into an array with free space in front of it (<see cref="Headroom"/>), so that the command's headers can be
/// prepended later without another copy.
/// </summary>
internal static class RequestBuffer
{
    /// <summary>A message below this size is cheap to copy again, so it gets headroom only for the command prefix.</summary>
    private const int LargeBytes = 16 << 10;

    /// <summary>
    /// The headroom of a large message: enough for a write's sequence number, the longest idempotency key and a 128-byte user name.
    /// </summary>
    private const int LargeHeadroomBytes = 448;

    public static byte[] Create(in ReadOnlySequence<byte> message)
    {
        var headroomBytes = message.Length < LargeBytes ? Command.PrefixBytes : LargeHeadroomBytes;
        var buffer = GC.AllocateUninitializedArray<byte>(headroomBytes + (int)message.Length);
        message.CopyTo(buffer.AsSpan(headroomBytes));
        return buffer;
    }

    /// <summary>
    /// Returns the message in an array from <see cref="Create"/>. The array's length shows which of the two headroom sizes it has.
    /// </summary>
    public static ReadOnlyMemory<byte> GetMessage(byte[] buffer) =>
        buffer.AsMemory(buffer.Length < LargeHeadroomBytes + LargeBytes ? Command.PrefixBytes : LargeHeadroomBytes);
}
