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
        while (!block.IsEmpty)
        {
            var first = block[0];

            // The first bits select an indexed field (1), a table size update (001) or a literal field (RFC 7541 §6).
            if (first >= 0x80)
            {
                if (!TryReadNumber(ref block, 7, out _)) return Malformed;
            }
            else if (first is >= 0x20 and < 0x40)
            {
                if (!TryReadNumber(ref block, 5, out _)) return Malformed;
            }
            else
            {
                if (!TryReadNumber(ref block, first >= 0x40 ? 6 : 4, out var index)) return Malformed;
                ReadOnlySpan<byte> name = default;
                if (index == 0 && !TryReadText(ref block, out name, out _)) return Malformed;
                if (!TryReadText(ref block, out var value, out var isHuffmanCoded)) return Malformed;
                if (name.SequenceEqual(StatusName) || name.SequenceEqual(StatusNameHuffman)) status = ParseCode(value, isHuffmanCoded);
                else if (!isHuffmanCoded && name.SequenceEqual(MessageName))
                    message = Uri.UnescapeDataString(Encoding.ASCII.GetString(value));
            }
        }

        return status;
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

    private static bool TryReadText(scoped ref ReadOnlySpan<byte> block, out ReadOnlySpan<byte> text, out bool isHuffmanCoded)
    {
        text = default;
        isHuffmanCoded = !block.IsEmpty && block[0] >= 0x80;
        if (!TryReadNumber(ref block, 7, out var length) || length > block.Length) return false;
        text = block[..length];
        block = block[length..];
        return true;
    }

    /// <summary>Reads an HPACK integer whose prefix is the low <paramref name="bits"/> of the first byte (RFC 7541 §5.1).</summary>
    private static bool TryReadNumber(scoped ref ReadOnlySpan<byte> block, int bits, out int number)
    {
        number = 0;
        if (block.IsEmpty) return false;
        var mask = (1 << bits) - 1;
        number = block[0] & mask;
        block = block[1..];
        if (number < mask) return true;
        for (var shift = 0; shift <= 21; shift += 7)
        {
            if (block.IsEmpty) return false;
            var next = block[0];
            block = block[1..];
            number += (next & 0x7f) << shift;
            if (next < 0x80) return true;
        }

        return false;
    }
}
