using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>Compares random reads of an index with the model.</summary>
internal sealed class ModelReads(Random random, KeyModel model)
{
    /// <summary>Some ranges come again, because the index remembers the empty ones.</summary>
    private readonly List<ModelRange> _ranges = [ModelRange.All];

    public static void RequireSame<T>(IEnumerable<T> actual, IEnumerable<T> expected, string what)
    {
        List<T> found = [.. actual];
        List<T> wanted = [.. expected];
        if (found.SequenceEqual(wanted)) return;
        var at = found.TakeWhile((item, i) => Equals(item, wanted.ElementAtOrDefault(i))).Count();
        Assert.Fail($"{what}: item {at}\nexpected: {wanted.ElementAtOrDefault(at)}\nactual:   {found.ElementAtOrDefault(at)}");
    }

    public ModelRange PickRange()
    {
        if (model.Keys.Count == 0) return ModelRange.All;
        var first = random.Next(model.Keys.Count);
        var last = Math.Min(model.Keys.Count - 1, first + random.Next(random.Pick(4, 40, 600)));
        var from = random.OneIn(8) ? _ranges[^1].From : model.Keys[first][0].Key + random.Pick("", "", "\0");
        _ranges.Add(new(from, random.OneIn(4) ? random.Pick("", "\0") : model.Keys[last][0].Key + random.Pick("", "\0")));
        return _ranges[^(random.OneIn(4) ? 2 : 1)];
    }

    public void Check(KeyIndexRoot index, long compacted, long revision)
    {
        var oldest = Math.Max(1, compacted);
        var live = model.List(ModelRange.All, revision);
        index.Live.ShouldBe(live.Count);
        RequireSame(Scan(index, ModelRange.All, IKeyReader.Newest), live, "all keys");
        foreach (var lease in index.Leases.All) CheckLease(index, lease, live.FindAll(key => key.Lease == lease.Id));
        for (var i = 0; i < 3; i++) CheckNewest(index, PickRange(), revision);
        CheckPast(index, PickRange(), random.Pick(oldest, random.NextInt64(oldest, revision + 1)), revision);
        for (var i = 0; i < Math.Min(20, model.Keys.Count); i++)
        {
            var versions = random.Pick(model.Keys.AsReadOnly());
            var key = KeyModel.ToBytes(versions[0].Key);
            var at = Math.Clamp(random.Pick(versions).Revision - random.Next(2), oldest, revision);
            var cached = DiskReads.TryReadFromCache(index, root => Tuple.Create(root.FindLive(key)?.ModRevision ?? 0));
            cached?.Item1.ShouldBe(model.Find(versions[0].Key, revision)?.Revision ?? 0);
            (index.FindLive(key) is { } current ? ModelVersion.Of(current) : null).ShouldBe(model.Find(versions[0].Key, revision));
            (index.FindLive(key, at) is { } earlier ? ModelVersion.Of(earlier) : null).ShouldBe(model.Find(versions[0].Key, at));
            if (at == oldest) continue;
            RequireSame(index.AllLayers.FindAll(key, at).Select(ModelVersion.Of), versions.Where(one => one.Revision == at),
                "one revision");
            if (versions.Find(one => one.Revision <= at) is { } next && next.Revision > oldest)
                ModelVersion.Of(index.Versions(key, at).First()).ShouldBe(next);
        }
    }

    public void CheckWatch(KeyValueStore store, long compacted)
    {
        var range = PickRange();
        var after = random.NextInt64(Math.Max(1, compacted), model.Revision + 1);
        using var watch = store.Watches.Open(new(range.Interval), after + 1, static () => { });
        List<KeyVersion> changes = [];
        while (watch.Read(changes, int.MaxValue, long.MaxValue) is not WatchState.UpToDate and var state) state.ShouldBe(WatchState.Behind);

        // A revision reports the last put and the last delete of a key.
        var expected = model.ListVersions(range, after, model.Revision).GroupBy(one => (one.Key, one.Revision))
            .SelectMany(versions => versions.DistinctBy(one => one.IsLive).Reverse());
        RequireSame(changes.Select(ModelVersion.Of), expected.OrderBy(one => one.Revision), "a watch");
        foreach (var change in changes.Take(20))
            (watch.GetPrevious(change)?.ModRevision).ShouldBe(model.Find(KeyModel.ToText(change.Key), change.ModRevision - 1)?.Revision);
    }

    private static List<ModelVersion> Scan(KeyIndexRoot index, ModelRange range, long revision)
    {
        List<ModelVersion> found = [];
        foreach (var live in index.Scan(range.Interval, revision)) found.Add(ModelVersion.Of(live));
        return found;
    }

    private void CheckNewest(KeyIndexRoot index, ModelRange range, long revision)
    {
        var expected = model.List(range, revision);
        index.Count(range.Interval).ShouldBe(expected.Count);
        RequireSame(Scan(index, range, IKeyReader.Newest), expected, "a range");
        List<ModelVersion> counted = [];
        foreach (var live in index.ScanCounted(range.Interval, expected.Count)) counted.Add(ModelVersion.Of(live));
        RequireSame(counted, expected, "a counted range");
        var first = new KeyVersion[random.Next(1, 40)];
        if (index.TryListFirst(range.Interval, first) is not { } count) return;
        RequireSame(first.Take(count).Select(ModelVersion.Of), expected.Take(first.Length), "the first keys");
        first.Take(count).Sum(version => version.Key.Length).ShouldBeLessThanOrEqualTo(16 << 10);
    }

    private void CheckPast(KeyIndexRoot index, ModelRange range, long past, long revision)
    {
        var expected = model.List(range, past);
        RequireSame(Scan(index, range, past), expected, "an old range");
        index.TryCount(range.Interval, past)?.ShouldBe(expected.Count);
        var changes = index.AllLayers.Changes(past + 1, KeyRange.Of(range.Interval)).Where(one => range.Has(KeyModel.ToText(one.Key)))
            .ToList();
        changes.Sum(change => change.NetKeys).ShouldBe(model.List(range, revision).Count - expected.Count);
        RequireSame(
            changes.Select(change => (change.Revision, KeyModel.ToText(change.Key))).Distinct(),
            model.ListVersions(range, past, revision).Select(one => (one.Revision, one.Key)).Distinct().OrderBy(one => one.Revision),
            "the changes");
    }

    private void CheckLease(KeyIndexRoot index, Lease lease, List<ModelVersion> keys)
    {
        lease.KeyCount.ShouldBe(keys.Count);
        var rest = PickRange() with { End = "\0" };
        var from = KeyModel.ToBytes(rest.From);
        var expected = keys.FindAll(key => rest.Has(key.Key));
        RequireSame(index.GetLeaseKeys(lease, from).Select(ModelVersion.Of), expected, "a lease");
        KeyModel.ToText(index.FindLeaseKey(lease, from, _ => false)).ShouldBe(expected.FirstOrDefault()?.Key ?? "");
        if (expected.Count == 0) return;
        var harmless = index.FindLeaseKey(lease, from, _ => true).ShouldNotBeNull();
        string.CompareOrdinal(KeyModel.ToText(harmless), expected[0].Key).ShouldBeLessThanOrEqualTo(0);
    }
}
