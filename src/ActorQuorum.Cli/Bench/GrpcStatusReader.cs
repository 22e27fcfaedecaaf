using System.Text;

namespace ActorQuorum.Cli.Bench;

/// <summary>
/// A minimal HPACK decoder with which the benchmark's HTTP/2 client reads the gRPC status of a response. The connection disables the
/// dynamic table (RFC 7541 §4.2), so each header field can be decoded on its own.
/// </summary>
internal static class GrpcStatusReader
{
    private const int NoStatus = -1;

    /// <summary>The gRPC status INTERNAL, which is returned for a block that cannot be decoded.</summary>
    private const int Malformed = 13;

    // "grpc-status" as text, and in Huffman code (RFC 7541 appendix B).
    private static ReadOnlySpan<byte> StatusName => "grpc-status"u8;

    private static ReadOnlySpan<byte> StatusNameHuffman => [0x9a, 0xca, 0xc8, 0xb2, 0x12, 0x34, 0xda, 0x8f];

    private static ReadOnlySpan<byte> MessageName => "grpc-message"u8;

    /// <summary>Returns the status code, or -1 if the block has none. The error message is null if it is Huffman-coded.</summary>
    public static int Read(ReadOnlySpan<byte> block, out string? message)
    {
        message = null;
        var status = NoStatus;
        try
        {
            while (!block.IsEmpty)
            {
                // The first bits select an indexed field (1), a table size update (001) or a literal field (01 or 000), and the other
                // bits begin a number (RFC 7541 §6). Only a literal field has more than that number.
                var numberBits = block[0] switch { >= 0x80 => 7, >= 0x40 => 6, >= 0x20 => 5, _ => 4 };
                var index = ReadNumber(ref block, numberBits);
                if (numberBits is 7 or 5) continue;
                var name = index == 0 ? ReadText(ref block, out _) : default;
                var value = ReadText(ref block, out var isHuffmanCoded);
                if (name.SequenceEqual(StatusName) || name.SequenceEqual(StatusNameHuffman)) status = ParseCode(value, isHuffmanCoded);
                else if (!isHuffmanCoded && name.SequenceEqual(MessageName))
                    message = Uri.UnescapeDataString(Encoding.ASCII.GetString(value));
            }

            return status;
        }
        catch (FormatException)
        {
            return Malformed;
        }
    }

    /// <summary>Parses a status code. Huffman coding saves nothing on one or two digits, so servers normally send plain text.</summary>
    private static int ParseCode(ReadOnlySpan<byte> value, bool isHuffmanCoded)
    {
        // 0x07 is "0" in Huffman code.
        if (isHuffmanCoded) return value is [0x07] ? 0 : Malformed;
        var code = 0;
        foreach (var digit in value) code = (code * 10) + digit - '0';
        return code;
    }

    private static ReadOnlySpan<byte> ReadText(scoped ref ReadOnlySpan<byte> block, out bool isHuffmanCoded)
    {
        isHuffmanCoded = block is [>= 0x80, ..];
        var length = ReadNumber(ref block, 7);
        return Take(ref block, length);
    }

    /// <summary>Reads an HPACK integer whose prefix is the low <paramref name="bits"/> of the first byte (RFC 7541 §5.1).</summary>
    private static int ReadNumber(scoped ref ReadOnlySpan<byte> block, int bits)
    {
        var mask = (1 << bits) - 1;
        var number = Take(ref block, 1)[0] & mask;
        if (number < mask) return number;
        for (var shift = 0; shift <= 21; shift += 7)
        {
            var next = Take(ref block, 1)[0];
            number += (next & 0x7f) << shift;
            if (next < 0x80) return number;
        }

        throw new FormatException("A number is too long.");
    }

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> block, int length)
    {
        if (length > block.Length) throw new FormatException("The block is truncated.");
        var taken = block[..length];
        block = block[length..];
        return taken;
    }
}
