using System.Buffers;
using System.Globalization;
using System.Text;
using ActorQuorum.Server.Calls;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Frames each message of a JSON gateway stream as exactly one HTTP/1.1 chunk, as etcd does, because clients such as etcd3gw parse each
/// chunk separately. Kestrel's own framing would split a message at buffer boundaries.
/// </summary>
internal sealed class ResponseChunks(HttpResponse response) : IMessageFraming
{
    private bool _hasBegun;
    private bool _isWithinChunk;

    /// <summary>Returns null for other protocols, and behind middleware that could change the bytes.</summary>
    public static ResponseChunks? For(HttpContext context) =>
        HttpProtocol.IsHttp11(context.Request.Protocol) && context.WritesToKestrel() ? new(context.Response) : null;

    public void Begin(long sizeBytes)
    {
        AbortIfTruncated();

        // This header tells Kestrel that the application frames the chunks.
        if (!_hasBegun) response.Headers.TransferEncoding = "chunked";
        _hasBegun = true;
        _isWithinChunk = true;
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{sizeBytes:x}\r\n"), response.BodyWriter);
    }

    public void End()
    {
        response.BodyWriter.Write("\r\n"u8);
        _isWithinChunk = false;
    }

    /// <summary>Writes the terminating chunk. Returns true if the caller must flush it, because Kestrel will not.</summary>
    public bool Complete()
    {
        AbortIfTruncated();
        if (_hasBegun) response.BodyWriter.Write("0\r\n\r\n"u8);
        return _hasBegun;
    }

    /// <summary>Aborts the connection if the previous chunk was left incomplete, because nothing valid can follow it.</summary>
    private void AbortIfTruncated()
    {
        if (_isWithinChunk) response.HttpContext.Abort();
    }
}
