using System.Buffers.Binary;
using ActorQuorum.Etcd;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// Extension methods with which the state machine serializes primitive values in a snapshot: non-negative numbers as a
/// <see cref="Varint"/>, 64-bit IDs, and byte arrays.
/// </summary>
internal static class SnapshotNumbers
{
    private const int MaxBytes = 9;

    public static void WriteNumber(this ISnapshotSink sink, long number)
    {
        Span<byte> bytes = stackalloc byte[MaxBytes];
        sink.Write(bytes[..Varint.Write(bytes, 0, (ulong)number)]);
    }

    public static void WriteNumbers(this ISnapshotSink sink, params ReadOnlySpan<long> numbers)
    {
        foreach (var number in numbers) sink.WriteNumber(number);
    }

    public static long ReadNumber(this ISnapshotSource source)
    {
        Span<byte> bytes = stackalloc byte[MaxBytes];
        var start = 0;
        foreach (ref var next in bytes)
        {
            next = source.ReadByte();
            if (Varint.IsLast(next)) return (long)Varint.Read(bytes, ref start);
        }

        throw source.CorruptionError($"a number has more than {MaxBytes} bytes");
    }

    /// <summary>Writes an arbitrary 64-bit ID. Zero, the most common value, takes a single byte.</summary>
    public static void WriteId(this ISnapshotSink sink, long id)
    {
        Span<byte> bytes = stackalloc byte[1 + sizeof(long)];
        bytes[0] = id == 0 ? (byte)0 : (byte)1;
        BinaryPrimitives.WriteInt64LittleEndian(bytes[1..], id);
        sink.Write(id == 0 ? bytes[..1] : bytes);
    }

    public static long ReadId(this ISnapshotSource source)
    {
        if (source.ReadByte() == 0) return 0;
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        source.Read(bytes);
        return BinaryPrimitives.ReadInt64LittleEndian(bytes);
    }

    /// <summary>Writes bytes, preceded by their length.</summary>
    public static void WriteSized(this ISnapshotSink sink, ReadOnlySpan<byte> bytes)
    {
        sink.WriteNumber(bytes.Length);
        sink.Write(bytes);
    }

    /// <summary>Reads what <see cref="WriteSized"/> has written.</summary>
    public static byte[] ReadSized(this ISnapshotSource source, string what) => source.ReadBytes(source.ReadNumber(), what);

    /// <summary>Reads bytes into a new array. The length comes from the file, so it is validated before allocating.</summary>
    public static byte[] ReadBytes(this ISnapshotSource source, long length, string what)
    {
        if (length > source.MaxRemainingBytes || length > Array.MaxLength)
        {
            throw source.CorruptionError($"{what} has a length of {length} bytes, but at most {source.MaxRemainingBytes} bytes follow");
        }

        var bytes = new byte[length];
        source.Read(bytes);
        return bytes;
    }
}
