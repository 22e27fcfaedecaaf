using System.Text;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// Changes of other keys must cost a watch little, closed watches must cost nothing, and no turn of the dispatcher may be long.
/// </summary>
internal sealed class IdleWatchCost(Random random)
{
    private static readonly string[] s_keys = ["a", "aa", "ab", "abc", "b", "ba"];

    [PropertyTest("idle-watch-cost", seeds: 2)]
    public static void Changes_of_other_keys_cost_a_watch_little(ulong seed)
    {
        var test = new IdleWatchCost(new((int)seed));
        test.GroupWatches();
        test.CatchUp(hasFiles: seed % 2 == 0);
        test.SplitTurns();
        test.SleepThroughSeals();
    }

    private static WatchOptions ForKey(string key) => new(StoreRange.Of(key).Interval);

    private void GroupWatches()
    {
        var hub = new WatchHub(new(), new());
        var groups = new WatchGroups();
        List<(string Name, Watch Watch)> open = [];
        for (var step = 0; step < 500; step++)
        {
            var key = random.Pick(s_keys);
            var keys = random.Pick(StoreRange.Of(key), StoreRange.StartingWith(key), StoreRange.Between(key, "x")).Interval;
            open.Add(($"{key} {new Bytes(keys.RangeEnd)}", new(hub, new(keys), 0, null) { OnReady = static () => { } }));
            groups.Add(open[^1].Watch);
            open[^1].Watch.Group!.WaitingCount = random.Next(2);
            while (open.Count > random.Next(20))
            {
                var closed = random.Pick(open);
                open.Remove(closed);
                groups.Remove(closed.Watch);
            }

            Check.Equal(open.DistinctBy(one => one.Name).Count(), groups.All.Count());
            Check.Equal(open.Count, groups.All.Sum(group => group.Watches.Count));
            var changed = Encoding.UTF8.GetBytes(random.Pick(s_keys));
            List<WatchGroup> found = [];
            groups.Find(changed, found);
            found.ShouldBe(groups.All.Where(group => group.WaitingCount > 0 && group.Keys.Contains(changed)), ignoreOrder: true);
        }

        var ranges = Enumerable.Range(0, 400).Select(number => StoreRange.Between($"a{number / 20}", $"b{number % 20}").Interval);
        ranges.DistinctBy(range => range.GetHashCode()).Count().ShouldBeGreaterThan(200, "a lookup must not visit all watches");
    }

    private void CatchUp(bool hasFiles)
    {
        var fixture = IndexFixture.Create(segmentBytes: 4 << 20);
        var (store, hub) = (fixture.Store, fixture.Store.Watches);
        store.Load(Drive.Encode(Txns.Nested([.. Enumerable.Range(0, 8000).Select(key => Txns.Put($"wide{key}"))])));
        store.Load(Enumerable.Repeat(StringCommands.Put("formerly busy", ""), random.Next(300, 500)));
        var from = store.Revision + 1;
        for (var round = 0; round < 2; round++)
            store.Load(Enumerable.Repeat(StringCommands.Put("busy", ""), random.Next(1500, 2000)).Append(StringCommands.Put("quiet", "")));
        if (hasFiles) fixture.Flush();
        fixture.Publish();
        CountChanges(ForKey("quiet"), from).ShouldBeInRange(2, hasFiles ? 600 : 60);
        CountChanges(ForKey("formerly busy"), from).ShouldBeLessThan(1100);
        var wide = new WatchOptions(StoreRange.StartingWith("wide").Interval);
        Drive.CountSteps(() => CountChanges(wide, store.Revision - random.Next(300, 500))).ShouldBeLessThan(250);
        if (hasFiles) CountChanges(ForKey($"wide{random.Next(8000)}"), 1).ShouldBeInRange(1, 1100);

        using var watch = hub.Open(wide, 2, static () => { });
        Drive.CountSteps(() => watch.ReadRevision(2).Take(200).Count().ShouldBe(200)).ShouldBeGreaterThanOrEqualTo(hasFiles ? 1600 : 200);
        using var plain = hub.Open(ForKey("quiet") with { SkipsPrevious = true }, 2, static () => { });
        Drive.CountSteps(() => plain.ReadRevision(2).ShouldBeEmpty()).ShouldBeLessThan(250);
        if (hasFiles) plain.ReadRevision(store.Revision).Single().Previous.ShouldBeNull("nobody has asked for it");

        int CountChanges(WatchOptions options, long first)
        {
            using var reader = new ChangeReader(hub.Source, first, options, hub.Published);
            var count = 0;
            while (reader.MoveNext()) count++;
            return count;
        }
    }

    private void SplitTurns()
    {
        var history = new KeyHistory();
        Queue<Action> turns = [];
        var hub = new WatchHub(history, new()) { Run = turns.Enqueue };
        var wasSplit = false;
        using var late = hub.Open(ForKey("z"), 0, static () => { });
        using var early = hub.Open(ForKey("a"), 0, () => wasSplit = late.IsWaiting);
        (early.TryWait(), late.TryWait(), turns.Count).ShouldBe((true, true, 0));
        foreach (var key in Enumerable.Repeat('m', random.Next(66_000, 70_000)).Prepend('a').Append('z'))
        {
            history.Add(KeyVersion.Put([(byte)key], null, history.Revision + 1, default));
            history.Close();
        }

        hub.NotifyChanges(published: null, history.Revision);
        turns.Dequeue()();
        (wasSplit, late.IsWaiting).ShouldBe((true, false));
        early.Read([], int.MaxValue, long.MaxValue).ShouldBe(WatchState.Behind);
        early.Read([], int.MaxValue, long.MaxValue).ShouldBe(WatchState.UpToDate);
        early.TryWait().ShouldBeTrue();
        early.Dispose();
        hub.NotifyChanges(published: null, history.Revision);
        turns.ShouldBeEmpty("no watch waits");
    }

    private void SleepThroughSeals()
    {
        var fixture = IndexFixture.Create();
        Queue<Action> turns = [];
        fixture.Store.Watches.Run = turns.Enqueue;
        for (var round = 0; round < 30; round++)
        {
            using var watch = fixture.Store.Watches.Open(ForKey("a"), 0, static () => { });
            watch.TryWait().ShouldBeTrue();
            var keys = random.Few(4, () => random.Pick(s_keys));
            foreach (var key in keys)
            {
                fixture.Put(key, "");
                if (random.OneIn(2)) fixture.Store.Files.SealIndex();
            }

            while (turns.TryDequeue(out var turn)) turn();
            watch.IsWaiting.ShouldBe(!keys.Contains("a"));
        }
    }
}
