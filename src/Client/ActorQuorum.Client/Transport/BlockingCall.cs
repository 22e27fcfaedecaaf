using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Transport;

/// <summary>
/// Makes one gRPC call on its own blocking socket, so that leases can be renewed while the thread pool is starved. .NET's HTTP/2 client
/// needs the thread pool, so this class writes the few frames itself (RFC 9113). It decodes no headers, and treats a response without a
/// message as a rejection.
/// </summary>
internal static class BlockingCall
{
    private const int FrameHeaderBytes = 9;
    private const int MaxResponseBytes = 4 << 20;
    private const int MessageHeaderBytes = 5;
    private const byte CallStreamId = 1;
    private const byte InitialWindowSizeSettingId = 4;

    // The flags of frames.
    private const byte EndStream = 1;
    private const byte Ack = 1;
    private const byte EndHeaders = 4;
    private const byte Padded = 8;

    private enum Frame : byte
    {
        Data = 0,
        Headers = 1,
        Reset = 3,
        Settings = 4,
        WindowUpdate = 8,
    }

    /// <summary>Returns the response message, an empty array if the server rejected the call, or null if it could not be reached.</summary>
    public static byte[]? Send(Dialer dialer, UrgentCall call)
    {
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            using var deadline = UrgentTime.Instance.CreateTimer(_ => socket.Dispose(), null, call.Timeout, Timeout.InfiniteTimeSpan);
            var host = dialer.Url.IdnHost;
            socket.Connect(Dialer.Rotate(Dns.GetHostAddresses(host), call.DialNumber), dialer.Url.Port);
            using Stream stream = dialer.Tls is null ? new NetworkStream(socket) : new SslStream(new NetworkStream(socket));
            (stream as SslStream)?.AuthenticateAsClient(dialer.Tls!.CreateOptions(host));
            stream.Write(EncodeCall(dialer.Url, call));
            return ReadMessage(stream);
        }
        catch (Exception)
        {
            // No failure of the network or of TLS may end the process from a background thread.
            return null;
        }
    }

    private static byte[] EncodeCall(Uri url, UrgentCall call)
    {
        byte[] headers =
        [
            .. EncodeHeader(":method", "POST"),
            .. EncodeHeader(":scheme", url.Scheme),
            .. EncodeHeader(":authority", url.Authority),
            .. EncodeHeader(":path", call.Method),
            .. EncodeHeader("content-type", "application/grpc"),
            .. EncodeHeader("te", "trailers"),
            .. EncodeHeader("hasleader", "true"),
            .. call.Token is null ? [] : EncodeHeader("authorization", call.Token),
            .. EncodeHeader(ClusterFingerprint.Header, call.Cluster?.ToString() ?? ClusterFingerprint.Any),
        ];
        return
        [
            .. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8,
            .. EncodeFrame(Frame.Settings, flags: 0, stream: 0, [0, InitialWindowSizeSettingId, .. EncodeNumber(MaxResponseBytes)]),
            .. EncodeFrame(Frame.WindowUpdate, flags: 0, stream: 0, EncodeNumber(MaxResponseBytes)),
            .. EncodeFrame(Frame.Headers, EndHeaders, CallStreamId, headers),
            // A gRPC message is a compression flag (0), its length and its bytes.
            .. EncodeFrame(Frame.Data, EndStream, CallStreamId, [0, .. EncodeNumber(call.Request.Length), .. call.Request]),
        ];
    }

    private static byte[] EncodeNumber(int number) => BitConverter.GetBytes(IPAddress.HostToNetworkOrder(number));

    /// <summary>A frame is its length (3 bytes), type, flags, stream ID (4 bytes) and payload.</summary>
    private static byte[] EncodeFrame(Frame type, byte flags, byte stream, byte[] payload) =>
        [0, (byte)(payload.Length >> 8), (byte)payload.Length, (byte)type, flags, 0, 0, 0, stream, .. payload];

    /// <summary>A literal header without indexing (RFC 7541 §6.2.2).</summary>
    private static byte[] EncodeHeader(string name, string value) => [0, .. EncodeText(name), .. EncodeText(value)];

    /// <summary>
    /// Encodes an HPACK string. Its length fills a seven-bit prefix, and any remainder follows as a varint (RFC 7541 §5.1).
    /// </summary>
    private static byte[] EncodeText(string text)
    {
        const int FullPrefix = 127;
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write((byte)Math.Min(text.Length, FullPrefix));
        if (text.Length >= FullPrefix) writer.Write7BitEncodedInt(text.Length - FullPrefix);
        writer.Write(Encoding.Latin1.GetBytes(text));
        return bytes.ToArray();
    }

    /// <summary>Returns the call's first message, or an empty array if the call ends without one.</summary>
    private static byte[] ReadMessage(Stream stream)
    {
        var header = new byte[FrameHeaderBytes];
        byte[] body = [];
        while (true)
        {
            stream.ReadExactly(header);
            var length = BinaryPrimitives.ReadUInt32BigEndian(header) >> 8;
            var type = (Frame)header[3];
            var flags = header[4];
            if (body.Length + length > MaxResponseBytes) throw new InvalidDataException();
            var payload = new byte[length];
            stream.ReadExactly(payload);
            if (type == Frame.Settings && flags != Ack) stream.Write(EncodeFrame(Frame.Settings, Ack, stream: 0, []));
            if (type == Frame.Data) body = [.. body, .. (flags & Padded) == 0 ? payload : payload[1..^payload[0]]];
            if (IsWholeMessage(body)) return body[MessageHeaderBytes..];
            if (type == Frame.Reset || (type is Frame.Data or Frame.Headers && (flags & EndStream) != 0)) return [];
        }
    }

    private static bool IsWholeMessage(byte[] body) =>
        body.Length >= MessageHeaderBytes && BinaryPrimitives.ReadUInt32BigEndian(body.AsSpan(1)) == body.Length - MessageHeaderBytes;
}
