using System.Runtime.InteropServices;

namespace ActorQuorum.Commands;

/// <summary>
/// A request gets headers on its way to the log: its caller, its idempotency key and its number. Free bytes at the start of its array let
/// each step add its header without copying the request.
/// </summary>
internal static class Headroom
{
    /// <summary>Returns room for a header, followed by the content. The content is copied only if too few bytes precede it.</summary>
    /// <param name="content">Nothing else may use the bytes before it in its array.</param>
    /// <param name="headerBytes">The size of the header, which the caller must fill completely.</param>
    public static Memory<byte> Extend(ReadOnlyMemory<byte> content, int headerBytes) =>
        MemoryMarshal.TryGetArray(content, out var part) && part.Offset >= headerBytes
            ? part.Array.AsMemory(part.Offset - headerBytes, headerBytes + part.Count)
            : Copy(content.Span, headerBytes);

    /// <summary>Like <see cref="Extend"/>, but always makes a new array.</summary>
    public static byte[] Copy(ReadOnlySpan<byte> content, int headerBytes)
    {
        var array = GC.AllocateUninitializedArray<byte>(headerBytes + content.Length);
        content.CopyTo(array.AsSpan(headerBytes));
        return array;
    }
}
