using System.Buffers;
using System.Numerics;

namespace ActorQuorum.Platform;

/// <summary>
/// An array pool for buffers whose size depends on a value or a message. Small buffers come from the shared pool, and large ones from a
/// pool that retains at most 1/16 of the heap and at most 16 MiB. The shared pool is unsuitable for large buffers, because it retains one
/// of each size for every thread, and does not release them when an allocation fails.
/// </summary>
internal static class BufferPool
{
    private const int SmallBytes = 64 << 10;
    private const int BuffersPerSize = 2;

    /// <summary>
    /// The largest pooled size is 1/64 of the heap, and at most 4 MiB. Two buffers of each power of two add up to four times that size.
    /// </summary>
    private static readonly ArrayPool<byte> s_large = ArrayPool<byte>.Create(
        1 << BitOperations.Log2((ulong)Math.Clamp(HeapBudget.Process.TotalBytes / 64, 2 * SmallBytes, 4 << 20)), BuffersPerSize);

    public static byte[] Rent(int minBytes) => (minBytes <= SmallBytes ? ArrayPool<byte>.Shared : s_large).Rent(minBytes);

    public static void Return(byte[] buffer) => (buffer.Length <= SmallBytes ? ArrayPool<byte>.Shared : s_large).Return(buffer);
}
