using ActorQuorum.Durability.Values;
using ActorQuorum.PropertyTests.Commands;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Transactions;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>A delete of many or long keys must hold few of them in memory, and must add little to each snapshot.</summary>
internal sealed class RangeDeleteProperties(Random random, int keyBytes)
{
    private const long LeaseId = 7;

    private readonly KeyIndex _index = new() { Leases = LeaseTable.Empty.With(LeaseId, 60) };

    [PropertyTest("index-range-deletes", seeds: 2)]
    public static void A_large_delete_needs_bounded_memory(ulong seed) =>
        new RangeDeleteProperties(new((int)seed), seed % 2 == 0 ? 10 : 4200).Run();

    private void Run()
    {
        for (var left = random.Next(100) + (keyBytes > 10 ? 400 : 4000); left > 0; left--)
            _index.Put(KeyModel.ToBytes(ValueFixture.Key(left).PadLeft(keyBytes, 'k')), default, 2, LeaseId);
        _index.History.Close();
        _index.Seal();
        var keys = _index.Versions().ToList();
        CheckBatches(KeyValueEdits.FindKeys(_index, ModelRange.All.Interval), 1 << 20);
        CheckBatches(new RangeTombstone(3, LeaseId, [new(KeyRange.All, keys.Count)]).Tombstones(_index.Older, KeyRange.All), 256 << 10);
        for (var round = 0; round < 6; round++) CheckSpans(keys);
        for (var round = 0; round < 200; round++) CheckChoice(keys[..random.Next(1, random.Pick(4, 40, 400))]);
        CheckLease();
    }

    private void CheckBatches(IEnumerable<KeyVersion> keys, int maxBytes)
    {
        using var cursor = keys.GetEnumerator();
        var largest = Enumerable.Range(0, _index.Live).Max(_ => Drive.CountSteps(() => cursor.MoveNext().ShouldBeTrue()));
        largest.ShouldBeInRange(16, Math.Min(1024, maxBytes / keyBytes) + 2);
        cursor.MoveNext().ShouldBeFalse();
    }

    private void CheckSpans(List<KeyVersion> keys)
    {
        var spanKeys = random.Next(8, 20);
        var isLease = random.OneIn(2);
        var scan = new RangeTombstoneBuilder(3, _index.Sizes, 8 * spanKeys);
        scan.Add(new([], [1]), [], keys.Count, isLease);
        scan.Add(new([1], null), keys, keys.Count, isLease);
        foreach (var span in scan.Spans.SkipLast(1))
        {
            var boundShare = Math.Max(1, span.Keys.To!.Length / SSTableMetadata.MaxBoundBytes);
            span.Count.ShouldBeInRange(spanKeys * boundShare, spanKeys * (boundShare + 1));
        }

        var whole = new KeyRange(scan.Spans[0].Keys.From, scan.Spans[^1].Keys.To);
        (whole.Contains("a"u8), whole.Contains("z"u8), scan.Spans.Count > 1).ShouldBe((!isLease, !isLease, true));
        Math.Max(whole.From.Length, whole.To?.Length ?? 0).ShouldBeLessThanOrEqualTo(SSTableMetadata.MaxBoundBytes);
        var removal = new RangeTombstone(3, isLease ? LeaseId : 0, [.. scan.Spans]);
        removal.MaxCountedKeys.ShouldBe(isLease ? scan.Spans.Max(span => span.Count) : 0);
        var cut = random.Pick(random.Next(1, keys.Count), scan.Spans[0].Count, keys.Count);
        var from = KeyRange.After(keys[cut - 1].Key);
        var rest = random.OneIn(2)
            ? removal.From(from, _index.Older, _index.Sizes)
            : removal.Without(new([], from), _index.Older, _index.Sizes);
        (rest.NetKeys, rest.Spans.Count(span => span.Count == 0)).ShouldBe((cut - keys.Count, 0));
    }

    private void CheckChoice(List<KeyVersion> keys)
    {
        var options = new ValueStoreOptions { IndexMemoryBytes = random.Next(40_000, 400_000) };
        var addedBytes = random.Pick(0, random.Next(60_000));
        var tombstoneBytes = keys.Sum(key => _index.Sizes.Measure(RangeTombstone.ToTombstone(key, 3), withKey: true).Keys);
        RangeTombstoneBuilder.IsLargeEnough(keys, keys.Count, addedBytes, options)
            .ShouldBe(tombstoneBytes >= 4096 && addedBytes + tombstoneBytes >= options.RangeTombstoneThresholdBytes);
    }

    private void CheckLease()
    {
        var node = IndexFixture.Create(memoryBytes: 40_000);
        node.Apply(LeaseRequests.Grant(LeaseId, 60));
        node.Store.Load(Enumerable.Range(0, random.Next(100, 200)).Select(key => StringCommands.Put(ValueFixture.Key(key), "", LeaseId)));
        node.Flush();
        node.Apply(random.Pick(LeaseRequests.Revoke(LeaseId), LeaseRequests.Expire([LeaseId])));
        (node.Store.View.Keys.Live, node.Store.Publish(node.Index, 1).MemoryBytes).ShouldBe((0, 0));
    }
}
