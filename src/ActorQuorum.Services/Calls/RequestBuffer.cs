using System.Buffers;
using ActorQuorum.Commands;

namespace ActorQuorum.Server.Calls;

/// <summary>The array that holds a message of the KV service, after its <see cref="Headroom"/>.</summary>
internal static class RequestBuffer
{
    /// <summary>A smaller message is cheap to copy, and gets room only for the prefix of a command.</summary>
    private const int LargeBytes = 16 << 10;

    /// <summary>Enough for a number, the longest idempotency key, and a user's name of 128 bytes.</summary>
    private const int LargeRoomBytes = 448;

    public static byte[] Create(in ReadOnlySequence<byte> message)
    {
        var roomBytes = message.Length < LargeBytes ? Command.PrefixBytes : LargeRoomBytes;
        var buffer = GC.AllocateUninitializedArray<byte>(roomBytes + (int)message.Length);
        message.CopyTo(buffer.AsSpan(roomBytes));
        return buffer;
    }

    public static ReadOnlyMemory<byte> GetMessage(byte[] buffer) =>
        buffer.AsMemory(buffer.Length < LargeRoomBytes + LargeBytes ? Command.PrefixBytes : LargeRoomBytes);
}
