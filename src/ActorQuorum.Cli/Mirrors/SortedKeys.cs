using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>A merge join, with which <c>aq mirror</c> compares the keys of two clusters without holding them in memory.</summary>
internal static class SortedKeys
{
    /// <summary>Pairs the keys of two streams that are sorted by key. A stream that lacks a key contributes null.</summary>
    public static async IAsyncEnumerable<(KeyValue? Left, KeyValue? Right)> JoinAsync(
        IAsyncEnumerable<KeyValue> left, IAsyncEnumerable<KeyValue> right)
    {
        await using var other = right.GetAsyncEnumerator();
        var hasOther = await other.MoveNextAsync();
        await foreach (var pair in left)
        {
            for (; hasOther && other.Current.Key.Span.SequenceCompareTo(pair.Key.Span) < 0; hasOther = await other.MoveNextAsync())
                yield return (null, other.Current);
            var same = hasOther && other.Current.Key == pair.Key ? other.Current : null;
            if (same is not null) hasOther = await other.MoveNextAsync();
            yield return (pair, same);
        }

        for (; hasOther; hasOther = await other.MoveNextAsync()) yield return (null, other.Current);
    }
}
