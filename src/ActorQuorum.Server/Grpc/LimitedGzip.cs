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
    private static readonly byte[] s_end = [.. "end end end end end end end end end end end end "u8];

    private static readonly byte[] s_packedEnd = Pack(s_end);

    public string EncodingName => Name;

    private static RpcException Incomplete =>
        new(new(StatusCode.Internal, "grpc: failed to read decompressed data: the gzip stream is incomplete or corrupt"));

    public Stream CreateCompressionStream(Stream stream, CompressionLevel? compressionLevel) => throw new NotSupportedException();

    /// <exception cref="RpcException">The message is too large, incomplete or corrupt.</exception>
    public Stream CreateDecompressionStream(Stream stream)
    {
        var packed = new MemoryStream();
        stream.CopyTo(packed);
        if (packed.Length == 0) return packed;
        var message = new MemoryStream();
        var sizeBytes = Unpack(packed, message) - s_end.Length;
        if (sizeBytes < 0 || !message.GetBuffer().AsSpan(sizeBytes).StartsWith(s_end)) throw Incomplete;
        message.SetLength(sizeBytes);
        message.Position = 0;
        return message;
    }

    /// <summary>Returns the approximate decompressed size of a message, without keeping the output.</summary>
    /// <exception cref="RpcException">The message is too large or corrupt.</exception>
    public int Measure(ReadOnlySequence<byte> message)
    {
        var packed = new MemoryStream((int)message.Length + s_packedEnd.Length);
        foreach (var segment in message) packed.Write(segment.Span);
        return Unpack(packed, Stream.Null);
    }

    private static byte[] Pack(byte[] text)
    {
        var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.SmallestSize)) gzip.Write(text);
        return packed.ToArray();
    }

    /// <summary>Appends the sentinel, decompresses, and returns the size of the output including the sentinel.</summary>
    private int Unpack(MemoryStream packed, Stream output)
    {
        packed.Write(s_packedEnd);
        packed.Position = 0;
        using var gzip = new GZipStream(packed, CompressionMode.Decompress);
        Span<byte> piece = stackalloc byte[PieceBytes];
        var sizeBytes = 0;
        try
        {
            while (gzip.Read(piece) is > 0 and var length)
            {
                sizeBytes += length;
                if (sizeBytes - s_end.Length > limitBytes)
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
