using System.Buffers;
using System.IO.Compression;
using Grpc.Core;
using Grpc.Net.Compression;

namespace ActorQuorum.Server.Grpc;

/// <summary>Unpacks a request, and stops at the size limit for a message. Answers are never compressed.</summary>
/// <remarks>
/// <see cref="GZipStream"/> takes a stream that is cut short for a complete one. So a second gzip member follows the request. Its text
/// comes out only if the request has ended with its checksum.
/// </remarks>
internal sealed class LimitedGzip(int limitBytes) : ICompressionProvider
{
    public const string Name = "gzip";

    private const int PieceBytes = 4096;

    /// <summary>It repeats itself, so that its packed form does not contain it.</summary>
    private static readonly byte[] s_end = [.. "end end end end end end end end end end end end "u8];

    private static readonly byte[] s_packedEnd = Pack(s_end);

    public string EncodingName => Name;

    private static RpcException Incomplete =>
        new(new(StatusCode.Internal, "grpc: failed to read decompressed data: the gzip stream is incomplete or corrupt"));

    public Stream CreateCompressionStream(Stream stream, CompressionLevel? compressionLevel) => throw new NotSupportedException();

    /// <exception cref="RpcException">The message is too large, incomplete or damaged.</exception>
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

    /// <summary>Returns about the size of a message when it is unpacked, without keeping the result.</summary>
    /// <exception cref="RpcException">The message is too large or damaged.</exception>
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

    /// <summary>Returns the size of the message together with the text of the second member.</summary>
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
