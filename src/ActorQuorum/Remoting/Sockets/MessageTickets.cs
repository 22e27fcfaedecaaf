using System.Buffers.Binary;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;
using Akka.Configuration;
using Google.Protobuf;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Avoids the copies that Akka.Remote makes of a serialized message: four on each side. A long message passes through Akka.Remote's
/// endpoints as a short ticket, and the socket exchanges one for the other. The bytes on the wire are the same as without tickets.
/// </summary>
/// <remarks>
/// An endpoint serializes a message and writes its frame in one call, so an outgoing message waits in a field of that thread. An incoming
/// one waits in a slot, while its frame crosses two mailboxes. If it is too large or its slot is in use, it stays in its frame.
/// </remarks>
/// <param name="time">Frees the slots of frames that Akka.Remote has dropped with their connection.</param>
internal sealed class MessageTickets(TimeProvider time) : IExtension
{
    public const int Slots = 32;

    /// <summary>The most memory that the slots can hold. The heap account always includes it.</summary>
    public const int MaxHeldBytes = Slots * MaxIncomingBytes;

    /// <summary>A slot is reused after this time. Its connection has timed out by then.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);

    private const int MinBytes = 256;
    private const int MaxIncomingBytes = 64 << 10;
    private const int TicketBytes = 2 + sizeof(long);

    /// <summary>No message begins with these bytes, because its header would be too long. An incoming ticket adds a number.</summary>
    private static readonly byte[] s_mark = [0xFF, 0xFF];

    [ThreadStatic]
    private static SizedMessage? s_outgoing;

    private readonly Lock _gate = new();
    private readonly (long Number, long Timestamp, byte[]? Message)[] _slots = new (long, long, byte[]?)[Slots];
    private long _lastNumber = Random.Shared.NextInt64(long.MaxValue / 2);

    /// <summary>Whether all frames go straight from an endpoint to a socket. Another transport would send a ticket as it is.</summary>
    public bool IsEnabled { get; set; }

    public static MessageTickets Get(ActorSystem system) => system.WithExtension<MessageTickets, Provider>();

    /// <summary>Whether nothing lies between the endpoints and this transport, and Akka.Remote does not log the sizes of frames.</summary>
    public static bool AreSafeWith(Config system, Type transport) =>
        system.GetStringList("akka.remote.enabled-transports") is [var only]
        && system.GetString($"{only}.transport-class", "").Split(',')[0].Trim() == transport.FullName
        && system.GetStringList($"{only}.applied-adapters", []).Count == 0
        && system.GetString("akka.remote.log-frame-size-exceeding", "off") is "off" or "false" or "no";

    /// <summary>Appends an outgoing frame, with the message in place of a ticket. Returns false if it does not fit.</summary>
    public static bool TryAppend(ByteString frame, SendBuffer buffer, long roomBytes)
    {
        if (TakeOutgoing() is not { } message || !RemoteFrame.FindMessage(frame.Memory).Span.SequenceEqual(s_mark))
        {
            if (frame.Length <= roomBytes) buffer.AppendFrame(frame.Span);
            return frame.Length <= roomBytes;
        }

        var sizeBytes = RemoteFrame.GetSize(frame.Memory, message.SizeBytes);
        if (sizeBytes > roomBytes) return false;
        var whole = BufferPool.Rent(sizeBytes);
        message.WriteTo(RemoteFrame.CopyAround(frame.Memory, message.SizeBytes, whole));
        buffer.AppendFrame(whole.AsSpan(0, sizeBytes));
        BufferPool.Return(whole);
        return true;
    }

    /// <summary>A closed connection calls this too, so that the thread does not keep the message in memory.</summary>
    public static SizedMessage? TakeOutgoing()
    {
        var message = s_outgoing;
        s_outgoing = null;
        return message;
    }

    /// <summary>Returns a ticket for an outgoing message, or its bytes.</summary>
    public byte[] Serialize(in SizedMessage message)
    {
        if (!IsEnabled || message.SizeBytes < MinBytes) return message.ToArray();
        s_outgoing = message;
        return s_mark;
    }

    /// <summary>Copies an incoming frame out of the socket's buffer, if possible with a ticket in place of its message.</summary>
    public ByteString CopyIncoming(ReadOnlyMemory<byte> frame)
    {
        var message = IsEnabled && frame.Length is > MinBytes and <= MaxIncomingBytes ? RemoteFrame.FindMessage(frame) : default;
        if (message.Length < MinBytes || TryKeep(message.Span) is not { } number) return ByteString.CopyFrom(frame.Span);

        var copy = new byte[RemoteFrame.GetSize(frame, TicketBytes)];
        var ticket = RemoteFrame.CopyAround(frame, TicketBytes, copy);
        s_mark.CopyTo(ticket);
        BinaryPrimitives.WriteInt64LittleEndian(ticket[s_mark.Length..], number);
        return UnsafeByteOperations.UnsafeWrap(copy);
    }

    /// <summary>Returns the message of an incoming ticket. Any other bytes are returned as they are.</summary>
    public byte[] Redeem(byte[] bytes)
    {
        if (bytes.Length != TicketBytes || !bytes.AsSpan().StartsWith(s_mark)) return bytes;
        var number = BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(s_mark.Length));
        lock (_gate)
        {
            ref var slot = ref _slots[(ulong)number % Slots];
            if (slot.Number != number || slot.Message is not { } message) return bytes;
            slot = default;
            return message;
        }
    }

    private long? TryKeep(ReadOnlySpan<byte> message)
    {
        lock (_gate)
        {
            ref var slot = ref _slots[++_lastNumber % Slots];
            if (slot.Message is not null && time.GetElapsedTime(slot.Timestamp) < MaxWait) return null;
            slot = (_lastNumber, time.GetTimestamp(), message.ToArray());
            return _lastNumber;
        }
    }

    private sealed class Provider : ExtensionIdProvider<MessageTickets>
    {
        public override MessageTickets CreateExtension(ExtendedActorSystem system) => new(TimeProvider.System);
    }
}
