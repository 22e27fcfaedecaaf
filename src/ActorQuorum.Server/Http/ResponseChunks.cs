using System.Buffers;
using System.Globalization;
using System.Text;
using ActorQuorum.Server.Calls;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Makes each message of a JSON stream one chunk of HTTP/1.1, as etcd does. Clients such as etcd3gw parse each chunk by itself. Kestrel
/// would end a chunk with each of its buffers.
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
        AbortIfCut();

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

    /// <summary>Writes the end of the response. Returns true if that needs a flush, which Kestrel would not make.</summary>
    public bool Complete()
    {
        AbortIfCut();
        if (_hasBegun) response.BodyWriter.Write("0\r\n\r\n"u8);
        return _hasBegun;
    }

    /// <summary>Nothing can follow a part of a chunk.</summary>
    private void AbortIfCut()
    {
        if (_isWithinChunk) response.HttpContext.Abort();
    }
}
