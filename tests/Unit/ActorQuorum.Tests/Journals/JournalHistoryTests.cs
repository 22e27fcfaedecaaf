using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.StateMachine;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Journals;

/// <summary>The journals' keys lose their history early, and all other keys keep theirs.</summary>
public sealed class JournalHistoryTests
{
    private readonly DiskJournalCluster _fixture = new();

    private ValueFixture Disk => _fixture.Disk;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Deleted_events_leave_the_index_and_other_keys_keep_their_history(bool hasFiles)
    {
        Disk.Put("other", "first");
        await _fixture.WriteAsync("a", 1, 400);
        Disk.Put("other", "second");
        if (hasFiles) Disk.Flush();
        using var open = Disk.Store.Watches.Open(new(TestEvents.Keys.All), 2, static () => { });
        await TestEvents.DeleteAsync(_fixture.Store, "a", 399);
        Disk.Put("other", "third");

        CompactJournals();
        var digest = Disk.Digest;
        if (hasFiles)
        {
            Disk.Flush();
            Disk.Merge();
            Disk.Measure();
        }

        Disk.Store.View.Keys.Versions().Count().ShouldBe(3 + 8);
        (Disk.Store.Space.SizeBytes + Disk.UsedBytes).ShouldBeLessThan(3000);
        open.Read([], 9, long.MaxValue).ShouldBe(WatchState.Compacted);
        foreach (var store in new[] { Disk.Store, _fixture.Copy(2).State })
        {
            ContentDigest.Compute(store.View).ShouldBe(digest);
            (CanRead(store, "b", "z"), CanRead(store, "a", "akka-persistence/")).ShouldBe((true, true));
            (CanRead(store, "a", "b"), CanRead(store, "akka-persistence/x", "")).ShouldBe((false, false));
            List<KeyVersion> changes = [];
            using var watch = store.Watches.Open(new(new("other"u8.ToArray(), default)), 1, static () => { });
            watch.Read(changes, 9, long.MaxValue);
            changes.Select(change => change.Version).ShouldBe([1, 2, 3]);
        }
    }

    [Fact]
    public async Task A_watch_finds_a_change_beside_dropped_versions_and_a_hash_depends_on_the_reported_compaction()
    {
        await _fixture.Store.PutAsync("b", "0");
        for (var i = 0; i < 600; i++)
            await _fixture.Store.CommitAsync(new StoreTransaction().Put("akka-persistence/a", "").Put(i % 2 == 0 ? "a" : "b", ""));
        CompactJournals();

        for (var revision = 3; revision < 603; revision++)
        {
            List<KeyVersion> changes = [];
            using var watch = Disk.Store.Watches.Open(new(new(revision % 2 == 1 ? "a"u8.ToArray() : [98], default)), revision, () => { });
            watch.Read(changes, 1, long.MaxValue);
            changes[0].ModRevision.ShouldBe(revision);
        }

        var hash = Command.Encode(CommandKind.HashKV, new HashKVRequest());
        var before = Disk.Store.View.Query(hash).Payload.ToArray();
        Disk.Apply(Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = 100 }));
        Disk.Store.View.Query(hash).Payload.ToArray().ShouldBe(before);
    }

    [Fact]
    public async Task A_transfer_is_whole_only_if_it_would_miss_a_delete()
    {
        await _fixture.WriteAsync("a", 1, 1);
        CompactJournals();
        var (index, revision) = (Disk.Index, Disk.Store.Revision);

        await _fixture.WriteAsync("a", 2, 1);
        Continues().ShouldBeTrue();
        await TestEvents.DeleteAsync(_fixture.Store, "a", 1);
        Continues().ShouldBeFalse();

        bool Continues()
        {
            CompactJournals();
            return ((SSTableManifest)Disk.Flush().References!.Keys!).CanSendIncrementally(index, revision);
        }
    }

    [Theory]
    [InlineData(16 << 10)]
    [InlineData(32 << 20)]
    public void The_disks_get_the_space_back_within_a_minute_although_the_history_has_no_limit(int indexBytes)
    {
        var cluster = new SimulatedCluster(3, seed: 1, node => node with
        {
            Compaction = new() { MaxAge = null }, Log = node.Log with { IndexMemoryBytes = indexBytes },
        });
        var leader = cluster.RunUntilLeader();
        for (var i = 0; i < 100; i++) cluster.Put(leader, $"akka-persistence/p/{i}", new('x', 30_000));
        cluster.RunUntil(() => cluster.Nodes.All(node => node.Actors!.View.ValueFilesBytes >= 3_000_000), "the values are in files");
        for (var i = 0; i < 100; i++) cluster.Delete(leader, $"akka-persistence/p/{i}");

        cluster.RunUntil(
            () => cluster.Nodes.All(node => node.Actors!.View is { ValueFilesBytes: < 30_000, State.StoreBytes: < 1000 }),
            "the space is free", 60);

        leader.CompactedRevision.ShouldBe(CompactedRevision.None);
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData(2, false)]
    [InlineData(42, true)]
    public void Many_events_end_the_history_early(int batches, bool isCompacted)
    {
        var cluster = new SimulatedCluster(1, seed: 1, node => node);
        var leader = cluster.RunUntilLeader();
        cluster.Put(leader, "akka-persistence/p/x", "");
        cluster.RunFor(TimeSpan.FromSeconds(2));

        foreach (var batch in Enumerable.Range(1, 250 * batches).Select(i => TestEvents.Record("a", i, null, "")).Chunk(250))
            cluster.Send(leader, RequestKind.Command, Consistency.Linearizable, TestEvents.Encode(batch));
        cluster.RunFor(TimeSpan.FromSeconds(4));

        (leader.Actors!.View.State.View.Watermark.Journals > 0).ShouldBe(isCompacted);
    }

    [Fact]
    public async Task A_merge_skips_only_the_compacted_changes_of_journals()
    {
        var all = new StoreTransaction()
            .Put("a", "").Put("akka-persistence/1", "").Put("akka-persistence/2", "").Put("akka-persistence0", "");
        for (var i = 0; i < 20; i++) await _fixture.Store.CommitAsync(all);
        Disk.Flush();
        CompactJournals();
        Disk.Merge();

        Disk.Store.View.Index.Older.Changes(0, KeyRange.All).Count().ShouldBe((20 * 2) + 2);
    }

    [Fact]
    public async Task A_flush_skips_only_the_compacted_changes_of_journals()
    {
        Disk.Put("a", "");
        Disk.Flush();
        for (var i = 0; i < 16; i++)
        {
            await _fixture.WriteAsync("a", 1 + (500 * i), 500);
            if (i == 4) Disk.Put("b", "");
            if (i == 10) CompactJournals();
        }

        Disk.Flush();

        var (index, records) = (Disk.Store.View.Index, TestEvents.Keys.Records(KeyName.Of("a"), 0));
        index.Older.Changes(0, KeyRange.All).Count(change => change.Key.Length == 1).ShouldBe(2);
        index.Older.Changes(0, KeyRange.All).Count(change => records.Contains(change.Key)).ShouldBe(6 * 500);
        index.Versions().Count(version => version.HasKey(TestEvents.Keys.Head(KeyName.Of("a")).ToByteArray())).ShouldBe(6);
    }

    private static bool CanRead(KeyValueStore store, string key, string end)
    {
        var range = new RangeRequest { Key = ((Bytes)key).ToByteString(), RangeEnd = ((Bytes)end).ToByteString(), Revision = 2 };
        var error = store.View.Query(Command.Encode(CommandKind.Range, range)).Error;
        store.View.Query(Command.Encode(CommandKind.Txn, new TxnRequest { Success = { new RequestOp { RequestRange = range } } }))
            .Error.ShouldBe(error);
        return error is null;
    }

    private void CompactJournals() =>
        Disk.Apply(Command.Encode(CommandKind.CompactJournals, new CompactionRequest { Revision = Disk.Store.Revision }));
}
