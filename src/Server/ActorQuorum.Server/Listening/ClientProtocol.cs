using System.Buffers;
using System.IO.Pipelines;

namespace ActorQuorum.Server.Listening;

/// <summary>The protocol that a new client connection speaks.</summary>
internal enum ClientProtocol
{
    /// <summary>HTTP/1, or anything unrecognized.</summary>
    Http1 = 0,

    /// <summary>HTTP/2 by prior knowledge.</summary>
    Http2,

    /// <summary>HTTP/1 or HTTP/2 over TLS.</summary>
    Tls,
}

/// <summary>
/// Detects the protocol of a connection from its first bytes, so that <see cref="SharedPort"/> can serve HTTP/1, HTTP/2 and TLS on one
/// port.
/// </summary>
internal static class ProtocolDetector
{
    // A TLS record that contains a handshake (RFC 8446 §5.1). No HTTP request begins with this byte.
    private const byte TlsHandshake = 22;

    // RFC 9113 §3.4. No HTTP/1 request begins with these bytes, because the method PRI is reserved for them.
    private static ReadOnlySpan<byte> Http2Preface => "PRI * HTTP/2.0\r\n"u8;

    /// <summary>
    /// Peeks at the first bytes until the protocol is known. Returns null if the client disconnects without sending any.
    /// </summary>
    public static async ValueTask<ClientProtocol?> DetectAsync(PipeReader reader, CancellationToken cancellationToken)
    {
        while (true)
        {
            var result = await reader.ReadAsync(cancellationToken);
            var bytes = result.Buffer;
            var protocol = Detect(bytes);
            if (protocol is null && !result.IsCompleted)
            {
                reader.AdvanceTo(bytes.Start, bytes.End);
                continue;
            }

            // Leave the bytes unconsumed and unexamined, so that the next read returns them immediately.
            var isEmpty = bytes.IsEmpty;
            reader.AdvanceTo(bytes.Start);
            return isEmpty ? null : protocol ?? ClientProtocol.Http1;
        }
    }

    /// <summary>Returns the protocol, or null if more bytes are needed.</summary>
    private static ClientProtocol? Detect(ReadOnlySequence<byte> bytes)
    {
        Span<byte> start = stackalloc byte[Http2Preface.Length];
        var length = (int)Math.Min(bytes.Length, start.Length);
        bytes.Slice(0, length).CopyTo(start);
        if (!start[..length].SequenceEqual(Http2Preface[..length]))
        {
            return start[0] == TlsHandshake ? ClientProtocol.Tls : ClientProtocol.Http1;
        }

        return length == start.Length ? ClientProtocol.Http2 : null;
    }
}
