using ActorQuorum.Platform;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Values;

/// <summary>Values on the disk must not exhaust the memory or the disk of this member, or of an older one.</summary>
public sealed class ValueBudgetTests
{
    [Fact]
    public void A_processor_reads_only_the_values_of_a_range_that_it_uses()
    {
        var rig = new ValueRig(processors: new([KeyValuePair.Create<string, ProcessorHandler>("last", Last)]));
        rig.Fill(keys: 20);

        var result = rig.Apply(ProcessFields.Encode("last", []))!;

        (result.Payload.Length, rig.BytesReadWhileApplying).ShouldBe((1000, 1000));

        static Bytes Last(ProcessorTransaction store, Bytes payload) => store.Range(StoreRange.All)[19].Value;
    }

    [Fact]
    public void Reclaiming_leaves_room_for_the_snapshot()
    {
        const int snapshotBytes = 30_000;
        var rig = new ValueRig();
        rig.Fill(keys: 200);
        rig.Fill(keys: 200, every: 2);
        rig.Compact();
        rig.Disk.CapacityBytes = rig.Disk.UsedBytes + 50_000;

        var pass = new ReclaimPass(rig.Values, mergesBelowBytes: 0) { SnapshotBytes = snapshotBytes };
        while (!pass.IsFinished) pass.Advance(() => rig.Store.View.Index, budgetBytes: 500);

        pass.MovedBytes.ShouldBeInRange(1, (50_000 - snapshotBytes) / 2);
    }

    [Theory]
    [InlineData(FeatureLevel.WriteSessions, true)]
    [InlineData(FeatureLevel.ValueFiles, false)]
    public void Until_all_members_have_value_files_the_leader_compacts_for_their_memory(int level, bool compacts)
    {
        var store = new KeyValueStore { Values = new(new SimulatedDisk(1), "data/values", ValueRig.Options), FormerQuotaBytes = 100_000 };
        store.RaiseLevel(1, level);

        for (var i = 0; i < 80; i++) store.Apply(2 + i, StoredText.Put("key", ValueRig.Text($"{i}")));

        (store.FindQuotaCompaction() > 0).ShouldBe(compacts);
    }
}
