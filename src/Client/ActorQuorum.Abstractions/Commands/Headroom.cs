using System.Runtime.InteropServices;

namespace ActorQuorum.Commands;

/// <summary>
/// Prepends headers to a request without copying it, by using free bytes at the start of its array (like the headroom of a network packet
/// buffer). On its way to the Raft log, a request gets up to three headers: its caller, its idempotency key and its sequence number.
/// </summary>
internal static class Headroom
{
    /// <summary>
    /// Returns a buffer with space for a header, followed by the content. The content is copied only if too few bytes precede it.
    /// </summary>
    /// <param name="content">The content. The bytes before it in its array are overwritten, so they must be unused.</param>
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
