using System.Buffers;
using System.Runtime.InteropServices;

namespace ActorQuorum.Platform;

/// <summary>
/// A pooled buffer for a large response. Allocating a new array of that size needs fresh pages and a full garbage collection, which cost
/// more than filling it. The server calls <see cref="Return"/> once it has sent the response, and any other reader simply leaves the buffer
/// to the garbage collector.
/// </summary>
internal sealed class PooledResponseBuffer : MemoryManager<byte>
{
    private const int MinBytes = 32 << 10;

    /// <summary>A reused array may exceed the response's size by at most that size divided by this number.</summary>
    private const int SlackDivisor = 8;

    private static readonly long s_maxFreeBytes = Math.Min(HeapBudget.Process.TotalBytes / 128, 16 << 20);

    /// <summary>The unused arrays, oldest first.</summary>
    private static readonly List<byte[]> s_free = [];
    private static long s_freeBytes;

    private byte[]? _array;

    private PooledResponseBuffer(byte[] array) => _array = array;

    private byte[] Array => _array ?? throw new ObjectDisposedException(nameof(PooledResponseBuffer));

    public static bool IsPoolable(int sizeBytes) => sizeBytes >= MinBytes && sizeBytes <= s_maxFreeBytes / 2;

    /// <summary>Returns memory with arbitrary content.</summary>
    /// <exception cref="OutOfMemoryException">The process has no memory left.</exception>
    public static Memory<byte> Rent(int sizeBytes, MemoryBudget budget)
    {
        // Allocate a little more, so that the array also fits slightly larger responses later.
        var array = TryTake(sizeBytes) ?? budget.AllocateResponse(sizeBytes + (sizeBytes / SlackDivisor / 2));
        return new PooledResponseBuffer(array).CreateMemory(sizeBytes);
    }

    /// <summary>Returns the memory of a response that is no longer read to the pool. Memory of any other origin is ignored.</summary>
    public static void Return(ReadOnlyMemory<byte> response)
    {
        if (MemoryMarshal.TryGetMemoryManager(response, out PooledResponseBuffer? buffer)) buffer.Dispose(disposing: true);
    }

    public override Span<byte> GetSpan() => Array;

    public override MemoryHandle Pin(int elementIndex = 0) => Array.AsMemory(elementIndex).Pin();

    public override void Unpin()
    {
        // The handle belongs to the array.
    }

    protected override bool TryGetArray(out ArraySegment<byte> segment)
    {
        segment = Array;
        return true;
    }

    protected override void Dispose(bool disposing)
    {
        if (Interlocked.Exchange(ref _array, null) is not { } array) return;
        lock (s_free)
        {
            s_free.Add(array);
            s_freeBytes += array.Length;
            while (s_freeBytes > s_maxFreeBytes) RemoveAt(0);
        }
    }

    private static byte[]? TryTake(int sizeBytes)
    {
        lock (s_free)
        {
            for (var at = s_free.Count - 1; at >= 0; at--)
                if (s_free[at].Length >= sizeBytes && s_free[at].Length - sizeBytes <= sizeBytes / SlackDivisor)
                    return RemoveAt(at);
            return null;
        }
    }

    private static byte[] RemoveAt(int at)
    {
        var array = s_free[at];
        s_free.RemoveAt(at);
        s_freeBytes -= array.Length;
        return array;
    }
}
