using System.Buffers;
using System.Text;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using Grpc.Core;

namespace ActorQuorum.Server.Watches;

/// <summary>
/// etcd's <c>WatchResponse</c> with its own protobuf serializer, so that events can be encoded once and shared between watches, or written
/// in pieces after the other fields.
/// </summary>
internal sealed record EncodedWatchResponse(ResponseHeaderValue Header, long WatchId)
{
    /// <summary>The watch id for responses that belong to no single watch: failed creations and stream-wide progress.</summary>
    public const long NoWatch = -1;

    public bool IsCreated { get; init; }

    /// <summary>Whether the watch was canceled, or could not be created.</summary>
    public bool IsCanceled { get; init; }

    /// <summary>The store's compacted revision, if the watch was cancelled because its events were compacted.</summary>
    public long CompactRevision { get; init; }

    /// <summary>Why the watch could not start or continue.</summary>
    public string CancelReason { get; init; } = "";

    /// <summary>Whether the next response continues this one.</summary>
    public bool IsFragment { get; init; }

    public IReadOnlyList<byte[]> Events { get; init; } = [];

    /// <summary>The size of further events, which the caller writes after <see cref="Write"/>.</summary>
    public int TrailingEventBytes { get; init; }

    /// <summary>The length of the whole response as JSON, set only when it is needed for an HTTP/1.1 chunk header.</summary>
    public long JsonBytes { get; init; }

    public int SizeBytes
    {
        get
        {
            var size = HeadBytes + TrailingEventBytes;
            foreach (var encoded in Events) size = checked(size + encoded.Length);
            return size;
        }
    }

    /// <summary>The size of all fields but the events. A boolean that is true takes two bytes: its tag and its value.</summary>
    private int HeadBytes =>
        Header.FieldSize + WireWriter.NumberFieldSize((ulong)WatchId) + WireWriter.NumberFieldSize((ulong)CompactRevision)
        + (IsCreated ? 2 : 0) + (IsCanceled ? 2 : 0) + (IsFragment ? 2 : 0)
        + (CancelReason.Length == 0 ? 0 : (int)WireWriter.LengthFieldSize(Encoding.UTF8.GetByteCount(CancelReason)));

    public static void Write(EncodedWatchResponse response, SerializationContext context)
    {
        context.SetPayloadLength(response.SizeBytes);
        var buffer = context.GetBufferWriter();
        buffer.Advance(response.WriteHead(buffer.GetSpan(response.HeadBytes)));
        foreach (var field in response.Events) buffer.Write(field);
        context.Complete();
    }

    /// <summary>Encodes all fields but the events.</summary>
    public byte[] EncodeHead()
    {
        var head = new byte[HeadBytes];
        WriteHead(head);
        return head;
    }

    private int WriteHead(Span<byte> destination)
    {
        Header.WriteField(destination[..Header.FieldSize]);
        var writer = new WireWriter(destination[Header.FieldSize..]);
        writer.Number(2, WatchId);
        writer.Number(3, IsCreated ? 1UL : 0);
        writer.Number(4, IsCanceled ? 1UL : 0);
        writer.Number(5, CompactRevision);
        if (CancelReason.Length > 0) writer.Bytes(6, Encoding.UTF8.GetBytes(CancelReason));
        writer.Number(7, IsFragment ? 1UL : 0);
        return Header.FieldSize + writer.Position;
    }
}
