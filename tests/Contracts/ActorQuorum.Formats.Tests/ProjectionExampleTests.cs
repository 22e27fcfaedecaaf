using ActorQuorum.Configuration;
using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;

namespace ActorQuorum.Formats.Tests;

public sealed class ProjectionExampleTests
{
    [Fact]
    public async Task A_stored_projection_still_gets_its_deleted_event()
    {
        using var example = new Example("0.12.0-projection/projection");
        await using var node =
            await QuorumNode.StartAsync(example.GetOptions("n1") with { Akka = LocalNodes.NetworkSettings($"example{Guid.NewGuid():n}") });
        var links = new ClusterConnections(new Dictionary<string, QuorumStore> { ["first"] = node.Store });
        var admin = new ProjectionAdmin(new(links, new("actorquorum")));

        var next = (await admin.DescribeAsync("view", default)).Next.ShouldNotBeNull();

        (next.PersistenceId, next.Event.SequenceNr, $"{new Bytes(next.Event.Payload.Bytes)}").ShouldBe(("a", 1, "hi"));
        (await admin.ReadAsync("view", default)).Single().Counters.KeptBytes.ShouldBeInRange(256, 511);

        // The example lacks the optional fields of a registration.
        var slot = (await admin.ReadAsync("view", default)).Single().Keys.Slot.Memory;
        await node.Store.PutAsync(slot, (byte[])[.. (await node.Store.GetAsync(slot))!.Value.Span, 7, 2]);
        (await admin.ReadAsync("view", default)).Select(stored => (stored.OffsetsRaftClusterId, stored.HasQuery)).ShouldBe([(7, true)]);

        // An erased event with lease 9 and offset 300, and the defects, are negative skipped offsets, which release 0.12 preserves.
        var noted = (await admin.ReadAsync("view", default)).Single();
        var marker = ErasedInFlightEvent.Of(lease: 9, offset: 300);
        var changed = noted with { Defects = ReadModelDefects.MissedErasedEvents, ErasedInBatches = [marker] };
        await noted.TryReplaceAsync(changed with { Version = 3, HandlesErasuresSince = 4 }, default);
        Convert.ToHexString((await node.Store.GetAsync(slot))!.Value.Span)
            .ShouldEndWith("02" + "D4FDFFFFB7FFFFFFBF01" + "FEFFFFFFFFFFFFFFFF01" + "0700" + "010304");
        noted = (await admin.ReadAsync("view", default)).Single();
        (noted.Defects, noted.Skipped.Count, noted.ErasedInBatches.Single()).ShouldBe((ReadModelDefects.MissedErasedEvents, 0, marker));

        // An erasure removes the stored hashes of earlier erased IDs, and leaves a notice: the offset, the ID, and a zero.
        var hashes = noted.Cluster.Keys.Key('f', noted.Keys.Name.Span);
        await node.Store.PutAsync((byte[])[.. hashes.Span, .. Convert.FromHexString("00000000DD6B3699FF0C53ADFC0C4EF400000006")], "");
        await new IdEraser(new(links, new("actorquorum")), "b").EraseAsync(waitsForFiles: false, default);
        (await node.Store.RangeAsync(StoreRange.StartingWith(hashes.Memory))).Count.ShouldBe(0);
        var notice = (await node.Store.RangeAsync(StoreRange.StartingWith("akka-persistence/actorquorum/g"))).Entries.Single();
        (Convert.ToHexString(notice.Key.Span[^10..]), Convert.ToHexString(notice.Value.Span)).ShouldBe(("01620000000000000000", "010162"));

        await node.Store.PutAsync("akka-projections/view/source", "actorquorum 7 3 -5");
        var coordination = await ProjectionCoordination.ReadAsync(node.Store, "akka-projections/view/", default);
        coordination.OffsetSource.ShouldBe(new("actorquorum", RaftClusterId: 7, LastResumeRequestId: 3) { FormerRaftClusterId = -5 });
    }

    [Theory]
    [InlineData("FFFFFFFFFFFFFEFF", 256)]
    [InlineData("0000000000000100", long.MaxValue)]
    public void A_stored_change_has_a_limit_for_copies_only_in_place_of_its_time(string stamp, long roomBytes)
    {
        var settlement = Convert.FromHexString($"010000000000000007{stamp}016A000000000000000004010000000000000007");

        JournalChange.Read(settlement).ShouldNotBeNull().AvailableBytes.ShouldBe(roomBytes);
    }
}
