using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Finds and replaces the serialized message in a frame of Akka.Remote. The message lies within four protobuf messages of Akka's
/// WireFormats.proto and ContainerFormats.proto. Only their lengths change, and all other bytes stay.
/// </summary>
internal static class RemoteFrame
{
    /// <summary>Payload.serializerId.</summary>
    private const uint SerializerTag = 2 << 3;

    /// <summary>AkkaProtocolMessage.payload, AckAndEnvelopeContainer.envelope, RemoteEnvelope.message and Payload.message.</summary>
    private static ReadOnlySpan<byte> Path => [1, 2, 2, 1];

    /// <summary>Returns the message. It is empty for another serializer's message, a control frame and a malformed frame.</summary>
    public static ReadOnlyMemory<byte> FindMessage(ReadOnlyMemory<byte> frame)
    {
        foreach (var field in Path[..^1]) frame = Find(frame, field).Content;
        for (var reader = new WireReader(frame.Span); reader.Next(); reader.Skip())
            if (reader.Tag == SerializerTag)
                return reader.Number() == PeerProtocol.SerializerId ? Find(frame, Path[^1]).Content : default;
        return default;
    }

    /// <summary>Returns the size of the frame after its message is replaced.</summary>
    public static int GetSize(ReadOnlyMemory<byte> frame, int messageBytes) => GetSize(frame, messageBytes, Path);

    /// <summary>Copies a frame without its message, and returns the space for the new message.</summary>
    public static Span<byte> CopyAround(ReadOnlyMemory<byte> frame, int messageBytes, Span<byte> into)
    {
        for (var path = Path; !path.IsEmpty; path = path[1..])
        {
            var (start, end, content) = Find(frame, path[0]);
            var writer = new WireWriter(into);
            writer.Raw(frame.Span[..start]);
            into = writer.Reserve(path[0], GetSize(content, messageBytes, path[1..]));
            writer.Raw(frame.Span[end..]);
            frame = content;
        }

        return into;
    }

    private static int GetSize(ReadOnlyMemory<byte> outer, int messageBytes, ReadOnlySpan<byte> path)
    {
        if (path.IsEmpty) return messageBytes;
        var (start, end, content) = Find(outer, path[0]);
        return checked((int)(outer.Length - (end - start) + WireWriter.LengthFieldSize(GetSize(content, messageBytes, path[1..]))));
    }

    private static (int Start, int End, ReadOnlyMemory<byte> Content) Find(ReadOnlyMemory<byte> outer, int field)
    {
        var reader = new WireReader(outer.Span);
        for (var start = 0; reader.Next(); start = reader.Position)
        {
            if (reader.Tag == WireReader.MakeTag(field, WireType.Length) && reader.Bytes(outer) is var content)
                return (start, reader.Position, content);
            reader.Skip();
        }

        return default;
    }
}
