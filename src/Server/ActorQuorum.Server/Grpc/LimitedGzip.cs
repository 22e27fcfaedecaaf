using System.Buffers;
using System.IO.Compression;
using Grpc.Core;
using Grpc.Net.Compression;

namespace ActorQuorum.Server.Grpc;

/// <summary>
/// The gzip provider for gRPC requests. It stops decompressing at the message size limit, as a defense against decompression bombs.
/// Responses are never compressed.
/// </summary>
/// <remarks>
/// <see cref="GZipStream"/> treats truncated input as complete. To detect truncation, a second gzip member with a known sentinel text is
/// appended, which appears in the output only if the request ended with its checksum.
/// </remarks>
internal sealed class LimitedGzip(int limitBytes) : ICompressionProvider
{
    public const string Name = "gzip";

    private const int PieceBytes = 4096;

    /// <summary>The sentinel text. It is repetitive, so that its compressed form does not contain it literally.</summary>
    private static readonly byte[] s_sentinel = [.. "end end end end end end end end end end end end "u8];

    private static readonly byte[] s_compressedSentinel = Compress(s_sentinel);

    public string EncodingName => Name;

    private static RpcException Incomplete =>
        new(new(StatusCode.Internal, "grpc: failed to read decompressed data: the gzip stream is incomplete or corrupt"));

    public Stream CreateCompressionStream(Stream stream, CompressionLevel? compressionLevel) => throw new NotSupportedException();

    /// <exception cref="RpcException">The message is too large, incomplete or corrupt.</exception>
    public Stream CreateDecompressionStream(Stream stream)
    {
        var compressed = new MemoryStream();
        stream.CopyTo(compressed);
        if (compressed.Length == 0) return compressed;
        var message = new MemoryStream();
        var sizeBytes = Decompress(compressed, message) - s_sentinel.Length;
        if (sizeBytes < 0 || !message.GetBuffer().AsSpan(sizeBytes).StartsWith(s_sentinel)) throw Incomplete;
        message.SetLength(sizeBytes);
        message.Position = 0;
        return message;
    }

    /// <summary>Returns the approximate decompressed size of a message, without keeping the output.</summary>
    /// <exception cref="RpcException">The message is too large or corrupt.</exception>
    public int Measure(ReadOnlySequence<byte> message)
    {
        var compressed = new MemoryStream((int)message.Length + s_compressedSentinel.Length);
        foreach (var segment in message) compressed.Write(segment.Span);
        return Decompress(compressed, Stream.Null);
    }

    public static byte[] Compress(byte[] text)
    {
        var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.SmallestSize)) gzip.Write(text);
        return compressed.ToArray();
    }

    /// <summary>Appends the sentinel, decompresses, and returns the size of the output including the sentinel.</summary>
    private int Decompress(MemoryStream compressed, Stream output)
    {
        compressed.Write(s_compressedSentinel);
        compressed.Position = 0;
        using var gzip = new GZipStream(compressed, CompressionMode.Decompress);
        Span<byte> piece = stackalloc byte[PieceBytes];
        var sizeBytes = 0;
        try
        {
            while (gzip.Read(piece) is > 0 and var length)
            {
                sizeBytes += length;
                if (sizeBytes - s_sentinel.Length > limitBytes)
                    throw new RpcException(new(StatusCode.ResourceExhausted, $"grpc: received message larger than max ({limitBytes})"));
                output.Write(piece[..length]);
            }

            return sizeBytes;
        }
        catch (InvalidDataException)
        {
            throw Incomplete;
        }
    }
}
