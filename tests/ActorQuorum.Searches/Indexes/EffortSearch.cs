using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Searches.Commands;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Runs;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.IndexFiles;
using ActorQuorum.Tests.Searches;
using ActorQuorum.Tests.StateMachine;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Searches.Indexes;

/// <summary>The work of a read depends on what it asks for, and not on the size of the index. Its caches have limits.</summary>
internal sealed class EffortSearch(Random random)
{
    private const int Keys = 2000;

    private readonly ValueRig _rig = IndexRig.Create(memoryBytes: 400_000, segmentBytes: 40_000);

    private KeyIndexRoot Index => _rig.Store.View.Index;

    [SearchKind("indexefforts", seeds: 2)]
    public static void Run(ulong seed) => new EffortSearch(new((int)seed)).Explore();

    private static byte[] GetKey(int number) => KeyModel.ToBytes(ValueRig.Key(number));

    private static void Limit<T>(int steps, Func<T> read, [CallerArgumentExpression(nameof(read))] string name = "") =>
        Drive.CountSteps(() => read()).ShouldBeLessThanOrEqualTo(steps, name);

    private void Explore()
    {
        _rig.Store.Load(LeaseRequests.Grant(1, 60), LeaseRequests.Grant(2, 60));
        _rig.Store.Load(Enumerable.Range(0, Keys).Select(key => StoredText.Put(ValueRig.Key(key), "", 1)));
        _rig.Flush();
        _rig.Store.Load(StoredText.Put("z", "", 2));
        for (var round = 0; round < 20; round++) ReadFiles();
        ReadAfterDelete();
        for (var round = 0; round < 12; round++) ReadTwice();
        for (var round = 0; round < 30; round++) RememberRange();
    }

    private void ReadFiles()
    {
        var (index, files) = (Index, Index.Older);
        var number = random.Next(Keys - 10);
        var few = new KeyRange(GetKey(number), GetKey(number + 5));
        Limit(5, () => files.MeasureHistory(number));
        Limit(0, () => files.Find(GetKey(number), 1));
        Limit(0, () => files.VersionsSince(index.Revision).Count());
        Limit(8, () => files.Changes(index.Revision - 3, KeyRange.All).Count());
        Limit(8, () => files.Changes(number, KeyRange.All).First());
        Limit(50, () => files.Changes(0, few).Count());
        Limit(Keys / 4, () => files.Changes(0, KeyRange.All).Count());
        Limit(50, () => files.ListLive(few, lease: 1).Count());
        Limit(1, () => index.GetLeaseKeys(index.Leases.Find(2)!).Single());
        Limit(1, () => index.FindLeaseKey(index.Leases.Find(2)!, [], _ => false));
        Limit(20, () => files.ScanLease(new(few.From, null), 1, _ => true).Take(10).Count());
        Limit(12, () => index.TryCount(new(few.From, few.To), 1));

        // Keys that lie far apart are searched, and missing ones do not disturb a scan.
        using var lookup = new AscendingLookup(files);
        for (var key = 0; key < Keys; key += random.OneIn(50) ? 500 : 1)
        {
            var isMissing = random.OneIn(50);
            byte[] wanted = isMissing ? [.. GetKey(key), 0] : GetKey(key);
            Assert.InRange(Drive.CountSteps(() => Assert.Equal(isMissing, lookup.FindLive(wanted) is null)), 0, 12);
        }
    }

    private void ReadAfterDelete()
    {
        _rig.Apply(Drive.Encode(Txns.Delete("k", ValueRig.Key(Keys - 5))));
        var index = Index;
        var from = random.Next(Keys / 2);
        Limit(0, () => index.Runs.ScanNewest(new(GetKey(from), GetKey(from + 900))).Count());
        Limit(10, () => index.Older.CountBelow(GetKey(from)));
        Limit(30, () => index.TryCount(ModelRange.All.Interval, index.Revision - 1));
        Limit(30, () => index.Runs.Changes(index.Revision, new(GetKey(from), GetKey(from + 3))).Count());
        _rig.Put("z", "");
        _rig.Compact();
        using var capture = _rig.Store.Files.Capture();
        Limit(60, () => capture.WriteNext(new StateStream(), 1000));
    }

    /// <summary>A small store keeps the short rows that it has found, and counts that memory from the start.</summary>
    private void ReadTwice()
    {
        var cacheBytes = random.Pick(20_000, 200_000, 200_000);
        var rig = new ValueRig(ValueRig.Options with { CacheBytes = cacheBytes });
        var key = new string('a', random.Pick(10, 230, 300));
        var valueBytes = random.Pick(0, 60, 500);
        rig.Put(key, new('v', valueBytes));
        rig.Fill(10, valueBytes: 1);
        rig.Flush();
        var hasTree = random.OneIn(4);
        rig.Put("z", "");
        if (hasTree) rig.Store.Files.SealIndex();
        var hasCache = !hasTree && cacheBytes > 20_000;
        (rig.Store.View.Index.Older.Found.MaxBytes > 0).ShouldBe(hasCache);
        var first = rig.Find(key);
        var steps = Drive.CountSteps(() => rig.Find(key).ShouldNotBeSameAs(first));
        (steps == 0).ShouldBe(hasCache && key.Length + (valueBytes > 64 ? 0 : valueBytes) <= 256);
    }

    private void RememberRange()
    {
        var ranges = new EmptyRanges();
        var keys = new KeyInterval(new byte[random.Pick(256, 257)], new byte[random.Pick(256, 257)]);
        ranges.Add(keys);
        ranges.Contains(keys).ShouldBe(keys.Start.Length + keys.RangeEnd.Length == 512, "no quota counts these keys");
    }
}
