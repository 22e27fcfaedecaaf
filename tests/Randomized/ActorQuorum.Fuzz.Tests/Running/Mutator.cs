using System.Buffers.Binary;

namespace ActorQuorum.Fuzz.Tests.Running;

internal sealed class Mutator(FuzzTarget target, Random random)
{
    private const int MaxInputBytes = 8 << 10;
    private const int MaxPieceBytes = 32;
    private const int MaxCopies = 300;
    private static readonly long[] s_boundaryValues =
    [
        0, 1, -1, 127, 128, 255, 256, short.MaxValue, ushort.MaxValue, int.MaxValue, int.MinValue, uint.MaxValue,
        long.MaxValue, long.MinValue, 1L << 62,
    ];

    public byte[] Next(IReadOnlyList<byte[]> inputs)
    {
        var bytes = inputs[random.Next(inputs.Count)];
        for (var left = 1 << random.Next(4); left > 0; left--) bytes = Mutate(bytes, inputs);
        if (bytes.Length > MaxInputBytes) bytes = bytes[..MaxInputBytes];
        if (target.Repair is { } repair && random.Next(2) == 0)
        {
            bytes = [.. bytes];
            repair(bytes);
        }

        return bytes;
    }

    private byte[] Mutate(byte[] bytes, IReadOnlyList<byte[]> inputs)
    {
        var at = random.Next(bytes.Length + 1);
        var end = Math.Min(bytes.Length, at + random.Next(1, MaxPieceBytes));
        switch (random.Next(10))
        {
            case 0: return Overwrite(bytes, at, [(byte)random.Next(256)]);
            case 1: return at == bytes.Length ? bytes : Overwrite(bytes, at, [(byte)(bytes[at] ^ (1 << random.Next(8)))]);
            case 2: return Overwrite(bytes, at, NextBoundaryValue());
            case 3: return [.. bytes[..at], .. NextBoundaryValue(), .. bytes[at..]];
            case 4: return [.. bytes[..at], .. bytes[end..]];
            case 5: return bytes[..at];
            case 6: return [.. bytes[..end], .. bytes[at..]];
            case 7:
                var other = inputs[random.Next(inputs.Count)];
                return [.. bytes[..at], .. other[random.Next(other.Length + 1)..]];
            case 8 when target.Tokens.Count > 0:
                return [.. bytes[..at], .. target.Tokens[random.Next(target.Tokens.Count)], .. bytes[at..]];
            case 9 when random.Next(10) == 0:
                var copies = Enumerable.Repeat(bytes[at..end], random.Next(MaxCopies)).SelectMany(piece => piece);
                return [.. bytes[..at], .. copies, .. bytes[end..]];
            default: return Overwrite(bytes, at, bytes[at..end].Reverse().ToArray());
        }
    }

    private static byte[] Overwrite(byte[] bytes, int at, byte[] piece)
    {
        var changed = bytes.ToArray();
        piece.AsSpan(0, Math.Min(piece.Length, bytes.Length - at)).CopyTo(changed.AsSpan(at));
        return changed;
    }

    /// <summary>Returns a boundary value that often exposes a missing check, as a fixed-width integer or a varint.</summary>
    private byte[] NextBoundaryValue()
    {
        var number = s_boundaryValues[random.Next(s_boundaryValues.Length)];
        var bytes = new byte[10];
        if (random.Next(2) == 0)
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
            return bytes[..(1 << random.Next(4))];
        }

        var length = 0;
        for (var rest = (ulong)number; ; rest >>= 7)
        {
            bytes[length++] = (byte)(rest > 127 ? rest | 128 : rest);
            if (rest <= 127) return bytes[..length];
        }
    }
}
