using System.Collections.Immutable;
using ActorQuorum.Locks;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Views;

/// <summary>
/// An immutable copy of one lock's waiters, without their values, in each order that the lock's clients read. It is an entry of the
/// <see cref="LockQueueCache"/>.
/// </summary>
internal sealed record SortedWaiters
{
    /// <summary>The memory for a waiter's version and its nodes in the three sets, excluding its key.</summary>
    private const int WaiterBytes = 280;

    private static readonly Comparer<KeyVersion> s_keyOrder = Comparer<KeyVersion>.Create(SortedMerge.ByKey);

    private static readonly Comparer<KeyVersion> s_arrivalOrder = Comparer<KeyVersion>.Create(static (left, right) =>
        left.CreateRevision == right.CreateRevision
            ? s_keyOrder.Compare(left, right)
            : left.CreateRevision.CompareTo(right.CreateRevision));

    /// <summary>The revision of the store that the copy shows.</summary>
    public long Revision { get; init; }

    public long SizeBytes { get; private init; }

    public int Count => ByKey.Count;

    private ImmutableSortedSet<KeyVersion> ByKey { get; init; } = ImmutableSortedSet.Create<KeyVersion>(s_keyOrder);

    private ImmutableSortedSet<KeyVersion> NonReadersByKey { get; init; } = ImmutableSortedSet.Create<KeyVersion>(s_keyOrder);

    private ImmutableSortedSet<KeyVersion> ByArrival { get; init; } = ImmutableSortedSet.Create<KeyVersion>(s_arrivalOrder);

    /// <summary>Whether <see cref="List"/> supports the order and the revision bounds of a request.</summary>
    public static bool CanList(in RangeFields range)
    {
        if (range.IsInKeyOrder) return true;
        if (range is not { SortTarget: SortTarget.Create, MinCreateRevision: 0, MinModRevision: 0, MaxModRevision: 0 }) return false;
        return range is { SortOrder: SortOrder.Descending, MaxCreateRevision: < long.MaxValue }
            or { SortOrder: SortOrder.Ascending, MaxCreateRevision: 0 };
    }

    /// <summary>Adds a waiter whose key is not in the copy.</summary>
    public SortedWaiters With(KeyVersion version)
    {
        var waiter = KeyVersion.Restored(
            version.Key, version.ModRevision, version.CreateRevision, version.Version, ReadOnlyMemory<byte>.Empty, version.Lease);
        return this with
        {
            ByKey = ByKey.Add(waiter),
            NonReadersByKey = LockWaiterKey.IsReader(waiter.Key) ? NonReadersByKey : NonReadersByKey.Add(waiter),
            ByArrival = ByArrival.Add(waiter),
            SizeBytes = SizeBytes + WaiterBytes + waiter.Key.Length,
        };
    }

    public SortedWaiters Without(byte[] key) => !ByKey.TryGetValue(CreateProbe(key), out var waiter) ? this : this with
    {
        ByKey = ByKey.Remove(waiter),
        NonReadersByKey = NonReadersByKey.Remove(waiter),
        ByArrival = ByArrival.Remove(waiter),
        SizeBytes = SizeBytes - WaiterBytes - key.Length,
    };

    /// <summary>Lists the waiters that a request selects, in its order and ignoring its limit.</summary>
    public IEnumerable<KeyVersion> List(RangeFields range)
    {
        var waiters = !range.IsInKeyOrder ? ByArrival : range.OmitsReaders ? NonReadersByKey : ByKey;
        var step = range.SortOrder == SortOrder.Descending ? -1 : 1;
        var first = range.IsInKeyOrder ? CountBelow(waiters, CreateProbe(range.Interval.Start.ToArray()))
            : step > 0 ? 0
            : range.MaxCreateRevision == 0 ? Count - 1
            : CountBelow(waiters, CreateProbe([], range.MaxCreateRevision + 1)) - 1;
        for (var at = first; at >= 0 && at < waiters.Count; at += step)
        {
            ReadMeter.Spend();
            if (range.Interval.Contains(waiters[at].Key)) yield return waiters[at];
        }
    }

    private static int CountBelow(ImmutableSortedSet<KeyVersion> waiters, KeyVersion probe)
    {
        var at = waiters.IndexOf(probe);
        return at < 0 ? ~at : at;
    }

    private static KeyVersion CreateProbe(byte[] key, long createRevision = 0) =>
        KeyVersion.Restored(key, revision: 0, createRevision, version: 0, ReadOnlyMemory<byte>.Empty, lease: 0);
}
