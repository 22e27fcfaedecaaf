using System.Text;

namespace ActorQuorum.Server.Listening;

/// <summary>Responses that give a clear error to clients that use TLS on a plaintext port, or plaintext on a TLS port.</summary>
internal static class WrongProtocol
{
    private const byte Settings = 4;
    private const byte GoAway = 7;
    private const byte InadequateSecurity = 12;

    /// <summary>For a TLS client on a plaintext port. TLS clients recognize an HTTP/1 response and report it.</summary>
    public static ReadOnlyMemory<byte> NoTls { get; } = Http1("This port does not support TLS: use http://.\n");

    public static ReadOnlyMemory<byte> Http1NeedsTls { get; } = Http1("This port requires TLS: use https://.\n");

    /// <summary>An empty SETTINGS frame, followed by a GOAWAY frame with the reason (RFC 9113 §6.8).</summary>
    public static ReadOnlyMemory<byte> Http2NeedsTls { get; } = Http2("this port requires TLS: use https://"u8);

    private static byte[] Http1(string text) => Encoding.ASCII.GetBytes(
        $"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: {text.Length}\r\nConnection: close\r\n\r\n{text}");

    private static byte[] Http2(ReadOnlySpan<byte> reason) =>
    [
        // A frame header has a 3-byte length, the type, the flags and a 4-byte stream ID.
        0, 0, 0, Settings, 0, 0, 0, 0, 0,
        0, 0, (byte)(8 + reason.Length), GoAway, 0, 0, 0, 0, 0,

        // GOAWAY's payload is a 4-byte stream ID, a 4-byte error code and the reason.
        0, 0, 0, 0, 0, 0, 0, InadequateSecurity, .. reason,
    ];
}
