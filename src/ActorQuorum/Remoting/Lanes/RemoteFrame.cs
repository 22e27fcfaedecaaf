using System.Buffers.Binary;
using System.Text;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;
using static ActorQuorum.Platform.WireWriter;

namespace ActorQuorum.Remoting.Lanes;

/// <summary>
/// Writes and parses Akka.Remote's wire frame for a peer message by hand, so that the fast path (<see cref="PeerLanes"/>) can bypass
/// Akka.Remote's actors and still produce identical bytes. The frame consists of these protobuf messages from Akka's WireFormats.proto
/// and ContainerFormats.proto:
/// <code>
/// AkkaProtocolMessage { 1: AckAndEnvelopeContainer { 2: RemoteEnvelope {
///     1: ActorRefData { 1: path }, 2: Payload { 1: message, 2: serializer id, 3: manifest }, 5: sequence number } } }
/// </code>
/// </summary>
internal readonly struct RemoteFrame
{
    /// <summary>The sequence number of all ordinary messages. Only Akka's system messages have a real one.</summary>
    private const ulong NoSequenceNumber = ulong.MaxValue;

    private readonly byte[] _recipient;
    private readonly string _manifest;
    private readonly SizedMessage _message;
    private readonly int _payloadBytes;
    private readonly int _envelopeBytes;

    /// <summary>Creates the frame for a message.</summary>
    /// <param name="recipient">From <see cref="EncodeRecipient"/>.</param>
    /// <param name="message">The message.</param>
    public RemoteFrame(byte[] recipient, in SizedMessage message)
    {
        _recipient = recipient;
        _message = message;
        _manifest = MessageEncoding.GetManifest(message.Message);
        _payloadBytes = GetFieldSize(message.SizeBytes) + NumberFieldSize(PeerProtocol.SerializerId) + GetFieldSize(_manifest.Length);
        _envelopeBytes = GetFieldSize(recipient.Length) + GetFieldSize(_payloadBytes) + 1 + sizeof(ulong);
    }

    public int SizeBytes => GetFieldSize(GetFieldSize(_envelopeBytes));

    public static byte[] EncodeRecipient(IActorRef actor)
    {
        var path = Encoding.UTF8.GetBytes(actor.Path.ToSerializationFormat());
        var bytes = new byte[GetFieldSize(path.Length)];
        new WireWriter(bytes).Bytes(1, path);
        return bytes;
    }

    /// <summary>
    /// Parses the frame of a peer message. Returns false for a control frame, a frame with additional fields, or a malformed one.
    /// </summary>
    public static bool TryRead(ReadOnlyMemory<byte> frame, out ReceivedFrame received)
    {
        received = default;
        if (!TryTake(ref frame, 1, out var container) || !frame.IsEmpty) return false;
        if (!TryTake(ref container, 2, out var envelope) || !container.IsEmpty) return false;
        if (!TryTake(ref envelope, 1, out var recipient) || !TryTake(ref envelope, 2, out var payload)) return false;
        if (!IsUnnumbered(envelope.Span)) return false;
        if (!TryTake(ref recipient, 1, out var path) || !recipient.IsEmpty) return false;
        if (!TryTake(ref payload, 1, out var message) || !TrySkipSerializer(ref payload)) return false;
        if (!TryTake(ref payload, 3, out var manifest) || !payload.IsEmpty) return false;
        received = new(path, manifest, message);
        return true;
    }

    /// <summary>Returns the host that the sender of Akka's handshake advertises, or an empty string for any other frame.</summary>
    /// <remarks><c>AkkaProtocolMessage { 2: AkkaControlMessage { 2: AkkaHandshakeInfo { 1: AddressData { 2: hostname } } } }</c></remarks>
    public static string ReadAdvertisedHost(ReadOnlyMemory<byte> frame)
    {
        // Descend through the nested messages by their field numbers.
        foreach (var number in (ReadOnlySpan<int>)[2, 2, 1, 2])
        {
            var reader = new WireReader(frame.Span);
            var content = ReadOnlyMemory<byte>.Empty;
            while (reader.Next())
            {
                if (reader.Tag == WireReader.MakeTag(number, WireType.Length)) content = reader.Bytes(frame);
                else reader.Skip();
            }

            frame = content;
        }

        return Encoding.UTF8.GetString(frame.Span);
    }

    /// <summary>Returns the number of bytes written. Large payloads go into <paramref name="shared"/>, unless it is null.</summary>
    public int WriteTo(Span<byte> frame, List<SharedPayload>? shared = null)
    {
        var writer = new WireWriter(frame);
        writer.Length(1, GetFieldSize(_envelopeBytes));
        writer.Length(2, _envelopeBytes);
        writer.Bytes(1, _recipient);
        writer.Length(2, _payloadBytes);
        writer.Length(1, _message.SizeBytes);
        _message.WriteTo(ref writer, shared);
        writer.Number(2, PeerProtocol.SerializerId);
        Encoding.ASCII.GetBytes(_manifest, writer.Reserve(3, _manifest.Length));
        writer.Fixed64(5, NoSequenceNumber);
        return writer.Position;
    }

    private static int GetFieldSize(int contentBytes) => checked((int)LengthFieldSize(contentBytes));

    private static bool IsUnnumbered(ReadOnlySpan<byte> field) =>
        field.Length == 1 + sizeof(ulong) && field[0] == WireReader.MakeTag(5, WireType.Fixed64)
        && BinaryPrimitives.ReadUInt64LittleEndian(field[1..]) == NoSequenceNumber;

    /// <summary>Consumes the first field, if it is length-delimited and has this field number.</summary>
    private static bool TryTake(ref ReadOnlyMemory<byte> fields, int number, out ReadOnlyMemory<byte> content)
    {
        content = default;
        var reader = new WireReader(fields.Span);
        if (!reader.Next() || reader.Tag != WireReader.MakeTag(number, WireType.Length)) return false;
        content = reader.Bytes(fields);
        fields = fields[reader.Position..];
        return !reader.IsMalformed;
    }

    private static bool TrySkipSerializer(ref ReadOnlyMemory<byte> fields)
    {
        var reader = new WireReader(fields.Span);
        if (!reader.Next() || reader.Tag != WireReader.MakeTag(2, WireType.Varint)) return false;
        if (reader.Number() != PeerProtocol.SerializerId) return false;
        fields = fields[reader.Position..];
        return true;
    }
}

/// <summary>The parts of a received <see cref="RemoteFrame"/>. They are slices of the transport's buffer.</summary>
internal readonly record struct ReceivedFrame(ReadOnlyMemory<byte> Path, ReadOnlyMemory<byte> Manifest, ReadOnlyMemory<byte> Message);
