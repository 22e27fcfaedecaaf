using ActorQuorum.Commands;
using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Index;

/// <summary>Scans a range over all runs of an index. Its cost does not grow with long stretches of deleted keys or old versions.</summary>
internal static class RunScans
{
    /// <summary>After this many useless rows in a row, a search is cheaper than reading on.</summary>
    private const int MaxUselessRows = 128;

    public static IEnumerable<KeyVersion?> ScanNewest(this RunSet runs, KeyInterval interval)
    {
        for (ReadOnlyMemory<byte>? from = interval.Start; from is { } start;)
        {
            using var heads = new SortedMerge<KeyVersion>(runs.All.Select(run => run.Heads(start)), SortedMerge.ByKey);
            byte[]? key = null;
            for (var deleted = 0; deleted < MaxUselessRows;)
            {
                if (!heads.MoveNext() || interval.IsBeyond(heads.Current.Key)) yield break;
                var head = heads.Current;
                if (head.HasKey(key)) continue;
                (key, deleted) = (head.Key, head.IsLive ? 0 : deleted + 1);
                if (head.IsLive) yield return head;
            }

            from = SkipDeleted(runs, key!, interval);
        }
    }

    /// <summary>Gives null for each version that it skips. Unlike a scan of the newest revision, it visits every deleted key.</summary>
    public static IEnumerable<KeyVersion?> ScanAt(this RunSet runs, KeyInterval interval, long revision)
    {
        for (var from = interval.Start; ;)
        {
            using var versions = runs.Versions(from, revision).GetEnumerator();
            var (key, isDecided) = ((byte[]?)null, false);
            for (var rows = 0; rows < MaxUselessRows; rows++)
            {
                if (!versions.MoveNext() || interval.IsBeyond(versions.Current.Key)) yield break;
                var version = versions.Current;
                if (!version.HasKey(key)) (key, isDecided, rows) = (version.Key, false, 0);
                yield return !isDecided && version.IsLive && version.ModRevision <= revision ? version : null;
                isDecided |= version.ModRevision <= revision;
            }

            from = isDecided ? [.. key!, 0] : key;
        }
    }

    /// <summary>
    /// Finds the next live key after a deleted one by counting, up to the first byte in which the two differ. Returns that prefix, or null
    /// if the range has no more live keys.
    /// </summary>
    private static ReadOnlyMemory<byte>? SkipDeleted(RunSet runs, byte[] deleted, KeyInterval interval)
    {
        var before = runs.CountBelow(deleted);
        if (before == (interval.IsOpen ? runs.NetKeys : runs.CountBelow(interval.RangeEnd.Span))) return null;
        var shared = FindLast(deleted.Length, length => CountThrough(runs, deleted.AsSpan(0, length)) > before);
        byte[] prefix = [.. deleted.AsSpan(0, shared), 0];
        prefix[shared] = (byte)FindLast(byte.MaxValue, next =>
        {
            prefix[shared] = (byte)next;
            return runs.CountBelow(prefix) <= before;
        });
        return prefix;
    }

    /// <summary>Counts the keys that are below a prefix, or begin with it.</summary>
    private static int CountThrough(RunSet runs, ReadOnlySpan<byte> prefix) =>
        prefix.TrimEnd(byte.MaxValue) is [.. var start, var last] ? runs.CountBelow([.. start, (byte)(last + 1)]) : runs.NetKeys;

    /// <summary>Returns the highest number for which a condition holds. It holds for zero, and for no number after it has failed.</summary>
    private static int FindLast(int high, Func<int, bool> holds)
    {
        var low = 0;
        while (low < high)
        {
            var middle = (low + high + 1) >>> 1;
            (low, high) = holds(middle) ? (middle, high) : (low, middle - 1);
        }

        return low;
    }
}
