using ActorQuorum.Configuration;
using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.StateMachine.Journal;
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
        (await admin.ReadAsync("view", default)).Select(stored => (stored.OffsetsIn, stored.RetainedErasures)).ShouldBe([(7, 2)]);

        // An erased event with lease 9 and offset 300, and the defects, are negative skipped offsets, which release 0.12 preserves.
        byte[] known = [.. (await node.Store.GetAsync(slot))!.Value.Span];
        var noted = (await admin.ReadAsync("view", default)).Single();
        var marker = ErasedInFlightEvent.Of(lease: 9, offset: 300);
        await noted.TryReplaceAsync(noted with { Defects = Defects.MissedErasedEvents, ErasedInBatches = [marker] }, default);
        byte[] preserved = [.. known[..^3], 2, .. Convert.FromHexString("D4FDFFFFB7FFFFFFBF01" + "FEFFFFFFFFFFFFFFFF01"), 7, 2];
        (await node.Store.GetAsync(slot))!.Value.Span.ToArray().ShouldBe(preserved);
        noted = (await admin.ReadAsync("view", default)).Single();
        (noted.Defects, noted.Skipped.Count, noted.ErasedInBatches.Single()).ShouldBe((Defects.MissedErasedEvents, 0, marker));

        // The key of an erased ID: generation 0, the hash of "b", the writers "z" and "y", and a hash of the value. The value has the
        // hashes of the writer "w" and of the timestamp 7.
        await noted.TryReplaceAsync(noted with { Origin = (noted.RaftId, 0) }, default);
        var prefix = noted.Part.Keys.Key('f', noted.Keys.Name.Span);
        byte[] erased = [.. prefix.Span, .. Convert.FromHexString("00000000DD6B3699FF0C53ADFC0C4EF400000006")];
        await node.Store.PutAsync(erased, Convert.FromHexString("50E721E49C013F00" + "05BB9B62E2999AFA"));
        var filter = await ErasedIdFilter.ReadAsync((await admin.ReadAsync("view", default)).Single(), default);
        (filter.MayContain("b"), filter.MayContain("c")).ShouldBe((true, false));
        "vwxyz".Where(writer => Recognizes($"{writer}", 1)).ShouldBe(['w', 'y', 'z']);
        Recognizes("v", 7).ShouldBeTrue();

        await node.Store.PutAsync("akka-projections/view/source", "actorquorum 7 3 -5");
        var folder = await ProjectionFolder.ReadAsync(node.Store, "akka-projections/view/", default);
        folder.Source.ShouldBe(new("actorquorum", RaftId: 7, Order: 3) { FormerRaftId = -5 });

        bool Recognizes(string writer, long timestamp)
        {
            var signature = new HistorySignature();
            signature.Add(new(1, timestamp, writer, "", [], new(4, "", [])));
            return filter.MayContain(new NewEvents("c", null, signature));
        }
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
