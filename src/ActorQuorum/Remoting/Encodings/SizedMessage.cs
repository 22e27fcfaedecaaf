using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using Google.Protobuf;

namespace ActorQuorum.Remoting.Encodings;

/// <summary>
/// A peer message whose encoded size has been computed by <see cref="MessageEncoding.CreateSized"/>, so that it can be written straight
/// into the transport's buffer without an intermediate array.
/// </summary>
/// <param name="Header">The encoded header.</param>
/// <param name="Message">The message.</param>
/// <param name="Generated">The generated protobuf message with the fields that are not encoded by hand, or null.</param>
/// <param name="SizeBytes">The size with the header.</param>
internal readonly record struct SizedMessage(ReadOnlyMemory<byte> Header, PeerMessage Message, IMessage? Generated, int SizeBytes)
{
    public byte[] ToArray()
    {
        var bytes = new byte[SizeBytes];
        var writer = new WireWriter(bytes);
        WriteTo(ref writer, shared: null);
        return bytes;
    }

    public void WriteTo(ref WireWriter writer, List<SharedPayload>? shared)
    {
        writer.Raw(Header.Span);
        if (Message is Consensus(AppendEntries append)) BatchEncoding.Write(ref writer, append, shared);
        if (Message is Consensus(AppendEntriesReply reply)) ProgressEncoding.Write(ref writer, reply);
        if (Message is Consensus(Heartbeat heartbeat)) ProgressEncoding.Write(ref writer, heartbeat);
        if (Message is Forward single) BatchEncoding.Write(ref writer, single, shared);
        foreach (var forward in (Message as RequestBatch)?.Forwards ?? [])
        {
            // Field 1 of a RequestBatch holds its requests.
            writer.Length(1, BatchEncoding.GetSize(forward));
            BatchEncoding.Write(ref writer, forward, shared);
        }

        Generated?.WriteTo(writer.Reserve(Generated.CalculateSize()));
    }
}
