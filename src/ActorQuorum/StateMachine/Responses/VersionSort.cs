using System.Buffers.Binary;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Responses;

/// <summary>Sorts the keys of a range response. Ties are broken by ascending key, so that every node returns the same order.</summary>
internal static class VersionSort
{
    private const int ReferenceBytes = 8;
    private const int RankBytes = 16;

    /// <summary>The ascending and descending order of each target, cached because a range with a limit sorts many small batches.</summary>
    private static readonly Comparison<KeyVersion>[] s_orders =
    [
        .. from target in Enum.GetValues<SortTarget>()
           from isDescending in (bool[])[false, true]
           select (Comparison<KeyVersion>)((left, right) => Compare(left, right, target, isDescending)),
    ];

    /// <summary>The memory for collecting and sorting one key.</summary>
    public static int GetBytesPerKey(SortTarget target) => ReferenceBytes + (target == SortTarget.Value ? RankBytes : 0);

    public static void Sort(Span<KeyVersion> versions, SortTarget target, bool isDescending)
    {
        if (target == SortTarget.Value) SortByValue(versions, isDescending);
        else versions.Sort(s_orders[(2 * (int)target) + (isDescending ? 1 : 0)]);
    }

    /// <summary>Compares by any target except the value, which only <see cref="Sort"/> supports.</summary>
    public static int Compare(KeyVersion left, KeyVersion right, SortTarget target, bool isDescending)
    {
        var order = target switch
        {
            SortTarget.Version => left.Version.CompareTo(right.Version),
            SortTarget.Create => left.CreateRevision.CompareTo(right.CreateRevision),
            SortTarget.Mod => left.ModRevision.CompareTo(right.ModRevision),
            _ => CompareKeys(left, right),
        };
        return order == 0 ? CompareKeys(left, right) : isDescending ? -order : order;
    }

    private static int CompareKeys(KeyVersion left, KeyVersion right) => left.Key.AsSpan().SequenceCompareTo(right.Key);

    /// <summary>
    /// Sorts by value while holding only two values in memory, because values can be large and on disk. As in a multikey quicksort, each
    /// value is ranked by where and how it differs from a pivot. Only values of equal rank are read again, against a new pivot from their
    /// group.
    /// </summary>
    private static void SortByValue(Span<KeyVersion> versions, bool isDescending)
    {
        if (versions.Length < 2) return;
        var ranks = new Rank[versions.Length];
        var groups = new Stack<Range>();
        groups.Push(0..versions.Length);
        while (groups.TryPop(out var group))
        {
            var (start, end) = (group.Start.Value, group.End.Value);
            RankAll(versions[group], ranks.AsSpan(group), isDescending);
            ranks.AsSpan(group).Sort(versions[group]);
            for (var next = start; start < end; start = next)
            {
                while (next < end && ranks[next] == ranks[start]) next++;
                if (ranks[start].SignedDistance == 0) versions[start..next].Sort(CompareKeys);
                else if (next - start > 1) groups.Push(start..next);
            }
        }
    }

    private static void RankAll(ReadOnlySpan<KeyVersion> versions, Span<Rank> ranks, bool isDescending)
    {
        var longest = 0;
        foreach (var version in versions) longest = Math.Max(longest, version.ValueLength);
        var middle = versions.Length / 2;
        var (buffer, pivotBuffer) = (BufferPool.Rent(longest), BufferPool.Rent(versions[middle].ValueLength));
        try
        {
            var pivot = pivotBuffer.AsSpan(0, versions[middle].ValueLength);
            versions[middle].CopyTo(pivot);
            for (var i = 0; i < versions.Length; i++)
            {
                var value = buffer.AsSpan(0, versions[i].ValueLength);
                if (i != middle) versions[i].CopyTo(value);
                var rank = i == middle ? default : Rank.Of(value, pivot);
                ranks[i] = isDescending ? new(-rank.SignedDistance, ~rank.NextBytes) : rank;
            }
        }
        finally
        {
            BufferPool.Return(buffer);
            BufferPool.Return(pivotBuffer);
        }
    }

    /// <summary>The position of a value relative to the pivot. Values with different ranks are ordered like their ranks.</summary>
    /// <param name="SignedDistance">
    /// Zero for the pivot's value, and negative for a lower one. A longer common prefix is closer to zero.
    /// </param>
    /// <param name="NextBytes">The eight bytes after the common prefix, padded with zeros.</param>
    private readonly record struct Rank(int SignedDistance, ulong NextBytes) : IComparable<Rank>
    {
        public static Rank Of(ReadOnlySpan<byte> value, ReadOnlySpan<byte> pivot)
        {
            var common = value.CommonPrefixLength(pivot);
            var side = Math.Sign(value[common..].SequenceCompareTo(pivot[common..]));
            Span<byte> next = stackalloc byte[sizeof(ulong)];
            value.Slice(common, Math.Min(next.Length, value.Length - common)).CopyTo(next);
            return new(side * (int.MaxValue - common), BinaryPrimitives.ReadUInt64BigEndian(next));
        }

        public int CompareTo(Rank other) =>
            SignedDistance != other.SignedDistance ? SignedDistance.CompareTo(other.SignedDistance) : NextBytes.CompareTo(other.NextBytes);
    }
}
