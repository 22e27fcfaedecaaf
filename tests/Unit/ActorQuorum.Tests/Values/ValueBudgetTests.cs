using System.Text;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Stores;
using ActorQuorum.Tests.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.Tests.Values;

/// <summary>Values on the disk must not exhaust the memory or the disk of this member, or of an older one.</summary>
public sealed class ValueBudgetTests
{
    [Fact]
    public void A_processor_reads_only_the_values_of_a_range_that_it_uses()
    {
        var fixture = new ValueFixture(processors: new([KeyValuePair.Create<string, ProcessorHandler>("last", Last)]));
        fixture.Fill(keys: 20);
        var readBefore = fixture.Files.ReadBytes;

        var result = fixture.Apply(ProcessFields.Encode("last", []))!;

        (result.Payload.Length, fixture.Files.ReadBytes - readBefore, fixture.BytesReadWhileApplying).ShouldBe((1000, 1000, 0));

        static Bytes Last(ProcessorTransaction store, Bytes payload) => store.Range(StoreRange.All)[19].Value;
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(6, true)]
    public void A_transaction_may_visit_the_values_on_the_disk_a_few_times(int passes, bool isRefused)
    {
        // The estimate reads no values, so these gigabytes need not exist.
        var index = new KeyIndexBuilder(minDiskBytes: 65);
        var value = new ValueReference(new ValueFixture().Values, Location: 0, Length: 1 << 20, Crc: 0);
        foreach (var key in Enumerable.Range(0, 2000).Select(number => Encoding.UTF8.GetBytes(ValueFixture.Key(number))))
            index.Add(KeyVersion.Restored(key, revision: 1, createRevision: 1, version: 1, value, lease: 0));
        var root = index.Build(revision: 1, compacted: 1, RevisionGaps.None, leases: []).Current;
        var txn = Txns.Txn([.. Enumerable.Repeat(Txns.Value("a", Compare.Types.CompareResult.Equal, "v", "z"), passes)], []);
        TxnFields.Read(txn.ToByteArray(), out var fields).ShouldBeNull();

        RequestCost.IsExcessive(fields, root, revision: 1).ShouldBe(isRefused);
    }

    /// <summary>Its values would fit into the memory of a node without value files, so programs can rely on getting it.</summary>
    [Fact]
    public async Task A_watch_gets_a_revision_that_is_larger_than_the_client_memory()
    {
        await using var cluster = new UncachedCluster(1);
        await cluster.StartAllAsync(options => options with { Limits = options.Limits with { ClientMemoryBytes = 1_000_000 } });
        var store = cluster["n1"].Store;
        for (var i = 0; i < 15; i++) await cluster.PutAsync($"key{i}", length: 100_000);
        var revision = cluster["n1"].Status.Revision + 1;
        await store.DeleteAsync(StoreRange.All).InTime();

        var first = await store.WatchAsync(StoreRange.All, revision).FirstAsync().AsTask().InTime();

        first.Changes.Sum(change => change.Previous!.Value.Length).ShouldBe(1_500_100);
    }

    [Fact]
    public async Task A_watch_whose_revision_can_never_be_loaded_says_so()
    {
        var fixture = new ValueFixture();
        fixture.Fill(keys: 20);
        fixture.Store.Watches.MaxLoadedBytes = 999;

        var changes = StoreWatch.ReadAsync(
            fixture.Store.Watches, new(StoreRange.All.Interval, FromRevision: 2), currentRevision: 0, CancellationToken.None);

        var refused = await Should.ThrowAsync<QuorumException>(() => changes.FirstAsync().AsTask().InTime());
        refused.Error.ShouldBe(QuorumError.TooLarge);
        refused.Message.ShouldStartWith("the changes of revision 2 have 1000 bytes of values, but this member has memory for 999");
    }

    [Fact]
    public void Reclaiming_leaves_room_for_the_snapshot()
    {
        const int snapshotBytes = 30_000;
        var fixture = new ValueFixture();
        fixture.Fill(keys: 200);
        fixture.Fill(keys: 200, every: 2);
        fixture.Compact();
        fixture.Disk.CapacityBytes = fixture.Disk.UsedBytes + 50_000;

        var pass = new ValueFileGcPass(fixture.Values, mergesBelowBytes: 0) { SnapshotBytes = snapshotBytes };
        while (!pass.IsFinished) pass.Advance(() => fixture.Store.View.Index, budgetBytes: 500);

        pass.MovedBytes.ShouldBeInRange(1, (50_000 - snapshotBytes) / 2);
    }
}
