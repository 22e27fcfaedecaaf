using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Merges;
using ActorQuorum.StateMachine.Runs;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.IndexFiles;
using ActorQuorum.Tests.Searches;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Searches.Indexes;

/// <summary>Makes up stores whose live data, history and garbage are known. The figures and the decisions must agree with them.</summary>
internal sealed class SpaceSearch(Random random, ValueRig rig)
{
    private readonly StoredBytes _latest = new(random.Next(1, 20_000), random.Pick(0, random.Next(20_000)));
    private readonly StoredBytes _history = new(random.Pick(0, 1000, 20_000), random.Pick(0, 1000, 20_000));
    private readonly long _garbageBytes = random.Pick(0, random.Next(60_000));

    private long ContentBytes => _latest.Keys + _history.Keys + _garbageBytes;

    private KeySizes Sizes => new KeySizes(0, _latest.Keys) { LatestDiskBytes = _latest.Values }.WithHistory(_history);

    [SearchKind("indexspace", seeds: 2)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        var rig = IndexRig.Create(memoryBytes: 80_000);
        for (var round = 0; round < 600; round++)
        {
            var search = new SpaceSearch(random, rig);
            search.CheckUse();
            search.CheckQuota();
            search.CheckReclaiming();
            search.CheckLostInputs();
        }
    }

    private FileRun CreateRun(KeyFileSummary summary) => new([new KeyFile(rig.Values, new(1), summary)]);

    /// <summary>The file has the changes of the revisions from 100 to 199, with ten bytes each.</summary>
    private void CheckUse()
    {
        var run = CreateRun(new()
        {
            SizeBytes = ContentBytes + 1000, Bytes = new(ContentBytes, 0), ChangeBytes = 1000, FirstChange = 100, LastRevision = 199,
        });
        var oldest = random.Next(2, 300);
        var isCompacted = random.OneIn(3);
        var removal = new Removal(isCompacted ? oldest : oldest + 1, 0, [new(KeyRange.All, 0, 500)]);
        ILayer top = isCompacted || random.OneIn(2) ? removal : new MemoryRun(new KeyIndex().Current with { TreeBytes = removal.Bytes });
        var sizes = isCompacted ? Sizes : (Sizes with { LatestBytes = _latest.Keys + 500 }).WithHistory(_history);
        var use = IndexUse.Of(new KeyIndex(new([top, run]), sizes, oldest, new([], 300, oldest), LeaseTable.Empty).Current);
        var compactedBytes = 10 * Enumerable.Range(100, 100).Count(revision => revision < oldest);
        Assert.InRange(use.GarbageBytes - _garbageBytes - compactedBytes, -2, 2);
        Assert.InRange(use.HistoryBytes - _history.Keys - (1000 - compactedBytes), -2, 2);
        var half = new FileRun(run.Slices, new StoredBytes(ContentBytes / 2, 0));
        half.With(run.Slices).UsedBytes.ShouldBeLessThanOrEqualTo(run.FileBytes / 2);
        half.With([]).Bytes.Keys.ShouldBe(0);
    }

    private void CheckQuota()
    {
        var store = rig.Store;
        var hasFiles = !random.OneIn(3);
        var runs = hasFiles ? new([CreateRun(new() { SizeBytes = ContentBytes, Bytes = new(ContentBytes, 0) })]) : RunSet.Empty;
        var raised = random.Few(1, () => new ActiveAlarm(random.Pick(AlarmType.Nospace, AlarmType.Corrupt), 1));
        var level = FeatureLevel.BoundedSteps - random.Next(hasFiles ? 2 : 4);
        var index = new KeyIndex(runs, Sizes, 0, new([], 100, 0), LeaseTable.Empty);
        store.ReplaceState(new(index, 100, 0, AuthState.Initial, new([], [.. raised]), level));
        store.Limits.DiskRoomBytes = random.Pick<long?>(null, 0, random.Next(10_000), random.Next(100_000));
        store.Limits.DiskQuotaBytes = random.Pick(long.MaxValue, random.Next(1, 200_000));
        store.Limits.QuotaBytes = random.Pick(long.MaxValue, random.Next(1, 200_000));
        store.Limits.IsQuotaFixed = random.OneIn(2);
        double keptBytes = _latest.Sum + _history.Sum;
        var fullness = keptBytes / store.Limits.DiskQuotaBytes;
        if (store.Limits.IsQuotaFixed || !hasFiles) fullness = Math.Max(fullness, (double)Sizes.TotalBytes / store.Limits.QuotaBytes);
        if (store.Limits.DiskRoomBytes is { } roomBytes && (hasFiles ? _history.Sum : _history.Values) >= 20_000)
        {
            var isFull = roomBytes == 0 || (hasFiles && raised is [{ Type: AlarmType.Nospace }]);
            fullness = Math.Max(fullness, isFull ? 1 : keptBytes / (keptBytes + roomBytes + (hasFiles ? _garbageBytes : 0)));
        }

        // The product rounds to whole bytes.
        if (Math.Abs(fullness - 0.75) * Sizes.TotalBytes > 3) store.Space.IsNearQuota.ShouldBe(fullness > 0.75);
        var rewrittenBytes = hasFiles && level == FeatureLevel.BoundedSteps ? ContentBytes : Sizes.TotalBytes;
        var state = store.Publish(1, 1);
        (state.FootprintBytes, state.MemoryBytes).ShouldBe((Sizes.DiskBytes + (2 * rewrittenBytes), hasFiles ? 0 : Sizes.TotalBytes));
        store.Files.WantsIndexFiles.ShouldBe(hasFiles || (level >= FeatureLevel.IndexFiles && Sizes.TotalBytes >= 20_000));
    }

    /// <summary>A pass copies what is worth it, as far as its room allows. An urgent one may give all room to one file.</summary>
    private void CheckReclaiming()
    {
        var files = Enumerable.Range(1, random.Next(1, 30)).Select(number => new ValueFile(number) { SizeBytes = 16_000 }).ToList();
        var summary = new KeyFileSummary();
        foreach (var file in files) summary.ValueFiles[file.Number] = (random.Next(1, 16_001), 16_000);
        var pass = new ReclaimPass(rig.Values, 0) { IsUrgent = random.OneIn(2), EmptiesUpTo = random.Pick(0, random.Next(30)) };
        var freeBytes = random.Next(random.Pick(20_000, 1_000_000));
        var chosen = pass.Choose(files, new([CreateRun(summary)]), freeBytes).ToList();
        var mostBytes = pass.IsUrgent ? 15_000 : 12_000;
        var roomBytes = Math.Max(Math.Min(freeBytes / 2, 4 * 16_000), pass.EmptiesUpTo > 0 ? freeBytes / 4 : 0);
        var leftOut = summary.ValueFiles.Keys.Where(number => number <= pass.EmptiesUpTo || GetUse(number) <= mostBytes).ToHashSet();
        Assert.True(chosen.TrueForAll(leftOut.Remove));
        Assert.InRange(chosen.Sum(GetUse), 0, pass.IsUrgent && chosen.Count == 1 ? freeBytes : roomBytes);
        var restBytes = pass.IsUrgent && chosen.Count == 0 ? freeBytes : roomBytes - chosen.Sum(GetUse);
        Assert.DoesNotContain(leftOut, number => GetUse(number) <= restBytes);

        long GetUse(int number) => summary.ValueFiles[number].UsedBytes;
    }

    /// <summary>An unfinished merge ends if another one takes any of its inputs. A result for other layers changes nothing.</summary>
    private void CheckLostInputs()
    {
        var pending = random.Next(4);
        var layers = new RunSet([new FileRun([], null, pending), .. Enumerable.Range(0, 5).Select(_ => CreateRun(new()))]);
        var at = random.Next(1, 5);
        var merged = layers.Replace(layers.All.Slice(at, 2), [CreateRun(new())]);
        (((FileRun)merged.All[0]).PendingInputs, merged.All.Length).ShouldBe((at > pending ? pending : 0, 5));
        if (at > pending) merged.All[0].ShouldBeSameAs(layers.All[0], "its running step must still find it");
        layers.Replace([layers.All[at], CreateRun(new())], []).ShouldBeSameAs(layers);
    }
}
