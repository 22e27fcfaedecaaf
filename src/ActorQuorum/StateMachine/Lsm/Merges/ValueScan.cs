using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.Merges;

/// <summary>
/// A resumable scan over the key versions whose values are in value files, in key order, for background tasks such as garbage collection.
/// Each step can use a newer index, so that a slow scan keeps no old view in memory. The scan visits every version that exists when it
/// begins and is not compacted in the meantime.
/// </summary>
internal sealed class ValueScan
{
    /// <summary>The cost of a version, even if its value is not read.</summary>
    private const int VersionBytes = 32;

    private KeyVersion? _last;

    /// <summary>The lowest key that the scan has not started yet.</summary>
    public byte[] NextKey { get; set; } = [];

    public bool IsFinished { get; private set; }

    /// <summary>Continues until a budget is spent, and returns the bytes spent. The visitor returns how many bytes it has read.</summary>
    public long Advance(KeyIndexRoot index, long budgetBytes, Func<KeyVersion, ValueReference, long> visit)
    {
        using var versions = ListRest(index).GetEnumerator();
        var spent = 0L;
        while (spent < budgetBytes)
        {
            IsFinished = !versions.MoveNext();
            if (IsFinished) break;
            _last = versions.Current;
            spent += VersionBytes + (_last.Reference is { } reference ? visit(_last, reference) : 0);
        }

        if (_last is not null) NextKey = [.. _last.Key, 0];
        return spent;
    }

    /// <summary>
    /// Resumes after the last visited version. With SSTables that takes a seek, whereas in memory the version links to its key's older
    /// versions.
    /// </summary>
    private IEnumerable<KeyVersion> ListRest(KeyIndexRoot index) => index.HasFiles && _last is not null
        ? index.Versions(_last.Key, _last.ModRevision - 1)
        : ListOlder(_last).Concat(index.Versions(NextKey));

    private static IEnumerable<KeyVersion> ListOlder(KeyVersion? last)
    {
        for (var version = last?.Older; version is not null; version = version.Older) yield return version;
    }
}
