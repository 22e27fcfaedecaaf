using System.Buffers;
using System.Runtime.InteropServices;

namespace ActorQuorum.Platform;

/// <summary>
/// The memory of a large answer. A new array of that size needs fresh pages and a full collection, which cost more than its content. So a
/// server gives the buffer back when it has sent the answer. Any other reader leaves it to the collector.
/// </summary>
internal sealed class AnswerBuffer : MemoryManager<byte>
{
    private const int MinBytes = 32 << 10;

    /// <summary>An array is at most this part larger than its answer.</summary>
    private const int SlackDivisor = 8;

    private static readonly long s_maxFreeBytes = Math.Min(HeapAccount.Process.TotalBytes / 128, 16 << 20);

    /// <summary>Oldest first.</summary>
    private static readonly List<byte[]> s_free = [];
    private static long s_freeBytes;

    private byte[]? _array;

    private AnswerBuffer(byte[] array) => _array = array;

    private byte[] Array => _array ?? throw new ObjectDisposedException(nameof(AnswerBuffer));

    public static bool Suits(int sizeBytes) => sizeBytes >= MinBytes && sizeBytes <= s_maxFreeBytes / 2;

    /// <summary>Returns memory with arbitrary content.</summary>
    /// <exception cref="OutOfMemoryException">The process has no memory left.</exception>
    public static Memory<byte> Rent(int sizeBytes, MemoryBudget budget)
    {
        var array = TryTake(sizeBytes) ?? budget.AllocateAnswer(sizeBytes + (sizeBytes / SlackDivisor / 2));
#pragma warning disable CA2000 // The result refers to the buffer.
        return new AnswerBuffer(array).CreateMemory(sizeBytes);
#pragma warning restore CA2000
    }

    /// <summary>Takes back the memory of an answer that nobody reads any more. It ignores memory of any other origin.</summary>
    public static void Return(ReadOnlyMemory<byte> answer)
    {
        if (MemoryMarshal.TryGetMemoryManager(answer, out AnswerBuffer? buffer)) buffer.Dispose(disposing: true);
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
