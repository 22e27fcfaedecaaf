using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.IndexFiles;
using ActorQuorum.Tests.Searches;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Searches.Commands;

/// <summary>A compaction frees its versions in short steps, and keeps only what a watch still needs.</summary>
internal sealed class FreeingSearch(Random random)
{
    [SearchKind("freeing", seeds: 3)]
    public static void Run(ulong seed)
    {
        var search = new FreeingSearch(new((int)seed));
        search.FreeInSteps(isJournal: seed % 3 == 0, isOneRevision: seed % 3 == 1);
        search.SkipOften();
        for (var round = 0; round < 10; round++) search.KeepForWatch();
    }

    private void FreeInSteps(bool isJournal, bool isOneRevision)
    {
        var keys = random.Next(9000, 10_000);
        var store = new KeyValueStore();
        store.RaiseLevel(1, FeatureLevel.Appends);
        var prefix = isJournal ? "akka-persistence/" : "";
        var puts = Drive.Encode(Txns.Nested([.. Enumerable.Range(0, keys).Select(key => Txns.Put($"{prefix}{key}"))]));
        store.Apply(1, puts).Error.ShouldBeNull();
        store.Apply(1, StoredText.Put("z", ""));
        store.Apply(1, StoredText.Compact(store.Revision));
        store.Compactions.FreeBatch();
        store.Apply(1, puts);
        if (isOneRevision) store.Limits.QuotaBytes = 1;
        else store.Apply(1, StoredText.Put("y", ""));
        var versionBytes = store.View.Keys.Sizes.History.Keys / keys;
        var kind = isJournal ? CommandKind.CompactJournals : CommandKind.Compact;
        store.Apply(1, Command.Encode(kind, new CompactionRequest { Revision = store.Revision })).Error.ShouldBeNull();
        var state = store.Publish(1, 1);
        (state.IsFreeing, state.PinnedBytes, state.SurplusRevision).ShouldBe((true, 0, 0));
        (keys - (state.View.Keys.Sizes.History.Keys / versionBytes)).ShouldBeInRange(8000, 8400);
        store.Compactions.FreeBatch();
        (store.Compactions.IsFreeing, store.View.Keys.Sizes.History.Keys).ShouldBe((false, 0));
    }

    /// <summary>A store lists only its last gaps. Older ones must stay unreadable, at the cost of no more history than needed.</summary>
    private void SkipOften()
    {
        var store = new KeyValueStore().Load(LeaseRequests.Grant(1, 60));
        List<long> ends = [];
        var compacted = store.Compacted;
        for (var round = 0; round < 90; round++)
        {
            store.Load(StoredText.Put("a", ""), LeaseRequests.RecordTimes([new(1, random.Next(3))]));
            store.Load(SkipCommand.Encode(new(0, random.Next(2, 9))));
            ends.Add(store.Revision);
            if (ends.Count > RevisionGaps.MaxCount) compacted = Math.Max(compacted, ends[^(RevisionGaps.MaxCount + 1)]);
            (store.Compacted, store.View.Keys.Leases.Find(1)!.RemainingMilliseconds).ShouldBe((compacted, 0));
            store.View.Query(Drive.Encode(Txns.Get("a", "", random.Pick(ends) - 1))).Error.ShouldBe(Refusal.Compacted.Error);
            if (round != 75) continue;
            compacted = ends[random.Next(15, 30)];
            store.Load(StoredText.Compact(compacted - 1));
        }
    }

    private void KeepForWatch()
    {
        var rig = IndexRig.Create(segmentBytes: 1 << 20);
        var (store, hub) = (rig.Store, rig.Store.Watches);
        hub.Run = turn => turn();
        rig.Put("large", ValueRig.Text("large"));
        if (random.OneIn(2)) rig.Flush();
        rig.Measure();
        using var watch = hub.Open(new(StoreRange.Of("quiet").Interval), 0, static () => { });
        var isWaiting = random.OneIn(3) && watch.TryWait();
        store.Load(Enumerable.Repeat(StoredText.Put("a", ""), 2500));
        rig.Publish();
        var retained = random.Pick(random.Next(200, 600), 10_000);
        hub.RetainedBytes = 110 * retained;
        rig.Compact();
        var kept = store.Revision - store.Index.History.Oldest;
        if (isWaiting) kept.ShouldBe(0, "a watch that has read everything must hold no disk space");
        else kept.ShouldBeInRange(Math.Min(2499, retained - 10), retained + 1200);
        rig.Measure();
        store.Compactions.IsFreeing.ShouldBe(!isWaiting);
        if (random.OneIn(2)) watch.Dispose();
        else store.Limits.QuotaBytes = 1;
        store.Compactions.FreeBatch();
        store.View.Index.Oldest.ShouldBe(store.Revision);
        (rig.Measure().History.Sum, store.Compactions.IsFreeing).ShouldBe((0, false));
    }
}
