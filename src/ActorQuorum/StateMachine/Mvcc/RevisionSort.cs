using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace ActorQuorum.StateMachine.Mvcc;

/// <summary>
/// Sorts the key versions from a snapshot by revision, so that <c>KeyIndexBuilder</c> can rebuild the <see cref="KeyHistory"/>. A
/// restart sorts millions of them, so this is an LSD radix sort, which takes linear time and keeps the order of the keys within a revision.
/// </summary>
internal static class RevisionSort
{
    private const int DigitBits = 16;
    private const int DigitMask = (1 << DigitBits) - 1;

    /// <summary>Returns the positions of the versions, ordered by revision.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static int[] Sort(List<KeyVersion> versions)
    {
        var all = CollectionsMarshal.AsSpan(versions);
        var (revisions, order, differences) = (new long[all.Length], new int[all.Length], 0L);
        for (var i = 0; i < all.Length; i++)
        {
            (revisions[i], order[i]) = (all[i].ModRevision, i);
            differences |= revisions[i] ^ revisions[0];
        }

        var next = new int[all.Length];
        for (var shift = 0; differences != 0; shift += DigitBits, differences >>= DigitBits)
        {
            // Bits that all revisions share do not affect the order.
            var mask = differences & DigitMask;
            var starts = new int[mask + 2];
            foreach (var revision in revisions) starts[((revision >> shift) & mask) + 1]++;
            for (var digit = 1; digit < starts.Length; digit++) starts[digit] += starts[digit - 1];
            foreach (var position in order) next[starts[(revisions[position] >> shift) & mask]++] = position;
            (order, next) = (next, order);
        }

        return order;
    }
}
