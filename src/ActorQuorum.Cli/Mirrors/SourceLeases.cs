using System.Collections.Concurrent;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>
/// A cache of the granted TTLs of the leases in the source of <c>aq mirror</c>. It queries many leases in parallel, because they can expire
/// while the mirror reads them.
/// </summary>
internal sealed class SourceLeases(MirrorSide source)
{
    private static readonly ParallelOptions s_calls = new() { MaxDegreeOfParallelism = 64 };

    private readonly ConcurrentDictionary<long, long> _ttlSeconds = [];

    public int Count => _ttlSeconds.Count;

    /// <summary>Returns zero for a lease that had ended, or was not read.</summary>
    public long GetTtl(long id) => _ttlSeconds.GetValueOrDefault(id);

    /// <summary>Clears the cache, because a lease ID can be reused with a different TTL.</summary>
    public void Clear() => _ttlSeconds.Clear();

    public Task ReadAsync(IEnumerable<long> ids) => Parallel.ForEachAsync(
        ids.Where(id => id != 0 && GetTtl(id) == 0).Distinct().ToList(), s_calls,
        async (id, _) => _ttlSeconds[id] = await source.ReadTtlAsync(id));
}
