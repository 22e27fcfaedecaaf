using System.Diagnostics;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>
/// Copies keys from the source to the target of <c>aq mirror</c>, either by comparing all keys or by applying watched changes. Keys are
/// copied without their leases, so that none expires in the target while the mirror is stopped. The leases are recorded in
/// <see cref="LeaseRecordFile"/> and attached when the mirror finishes.
/// </summary>
internal sealed class KeyCopier(MirrorSide source, MirrorSide target, TargetWriter writer, MirrorState state, LeaseRecordFile leaseRecords)
{
    private const int MaxKnownLeases = 100_000;

    private static readonly TimeSpan s_reportPeriod = TimeSpan.FromSeconds(1);

    public SourceLeases Leases { get; } = new(source);

    /// <summary>The number of expected keys in the last comparison.</summary>
    public long Keys { get; private set; }

    /// <summary>
    /// Whether the target's key is an up-to-date copy. A key with a lease does not count: an interrupted <c>--finish</c> attached that
    /// lease, and the key must be rewritten before it expires.
    /// </summary>
    public static bool IsCopy(KeyValue expected, KeyValue actual) => expected.Value == actual.Value && actual.Lease == 0;

    /// <summary>Brings all keys of the target up to date with the source, and returns the number of changes.</summary>
    /// <param name="revision">The source revision to copy, or zero to read each page at the latest revision.</param>
    public async Task<long> SynchronizeAsync(long revision)
    {
        leaseRecords.BeginFullScan();
        var expected = source.ReadPagesAsync(revision)
            .SelectMany((IReadOnlyCollection<KeyValue> page, CancellationToken _) => RecordLeasesAsync(page, mayClearCache: revision == 0));
        var changed = await writer.WriteAsync(CompareAsync(expected, target.ReadAsync(), IsCopy), leaseRecords.Flush);
        leaseRecords.EndFullScan();
        Console.WriteLine($"Compared {Keys} keys, and changed {changed} in the target.");
        return changed;
    }

    /// <summary>
    /// Applies watched changes, at most one per key. Version 0 means a deletion. A key's lease is recorded before the key is written, and
    /// forgotten only after the key is deleted.
    /// </summary>
    public async Task ApplyAsync(IReadOnlyCollection<KeyValue> changes)
    {
        await RecordLeasesAsync([.. changes.Where(pair => pair.Version > 0)], mayClearCache: true);
        var operations = changes.Select(pair => pair.Version > 0 ? Copy(pair) : MirrorSide.Delete(pair.Key));
        await writer.WriteAsync(operations.ToAsyncEnumerable(), leaseRecords.Flush);
        foreach (var pair in changes.Where(pair => pair.Version == 0)) leaseRecords.Set(pair.Key, default);
    }

    /// <summary>
    /// Merges two streams that are sorted by key, and yields the puts and deletes that turn <paramref name="actual"/> into
    /// <paramref name="expected"/>.
    /// </summary>
    public async IAsyncEnumerable<RequestOp> CompareAsync(
        IAsyncEnumerable<KeyValue> expected, IAsyncEnumerable<KeyValue> actual, Func<KeyValue, KeyValue, bool> isSame)
    {
        var sinceReport = Stopwatch.StartNew();
        Keys = 0;
        await foreach (var (wanted, found) in SortedKeys.JoinAsync(expected, actual))
        {
            if (wanted is null)
            {
                yield return MirrorSide.Delete(found!.Key);
                continue;
            }

            if (found is null || !isSame(wanted, found)) yield return Copy(wanted);
            Keys++;
            if (sinceReport.Elapsed < s_reportPeriod) continue;
            Console.WriteLine($"Compared {Keys} keys so far.");
            sinceReport.Restart();
        }
    }

    private static RequestOp Copy(KeyValue pair) => !CompactionWatermark.IsJournal(pair.Key.Span)
        ? MirrorSide.Put(pair)
        : throw new CommandFailedException(
            "the source has Akka.Persistence keys, which depend on their revisions. Migrate it with a snapshot instead.");

    /// <summary>
    /// Records the lease of each key. Also stores a fingerprint of the newest key version in the mirror's state, which later reveals
    /// whether the source was restored or replaced. <paramref name="mayClearCache"/> is false during <c>--finish</c>, which still needs the
    /// cached TTLs.
    /// </summary>
    private async ValueTask<IEnumerable<KeyValue>> RecordLeasesAsync(IReadOnlyCollection<KeyValue> pairs, bool mayClearCache)
    {
        if (mayClearCache && Leases.Count > MaxKnownLeases) Leases.Clear();
        await Leases.ReadAsync(pairs.Select(pair => pair.Lease));
        foreach (var pair in pairs) leaseRecords.Set(pair.Key, pair.Lease == 0 ? default : new(pair.Lease, Leases.GetTtl(pair.Lease)));
        if (pairs.MaxBy(pair => pair.ModRevision) is { } newest && newest.ModRevision > (state.VersionFingerprint?.Revision ?? 0))
            state.VersionFingerprint = VersionFingerprint.Of(newest);
        return pairs;
    }
}
