using ActorQuorum.Configuration;
using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.Journals.Projections;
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
        var links = new ClusterLinks(new Dictionary<string, QuorumStore> { ["first"] = node.Store });
        var admin = new ProjectionAdmin(new(links, new("actorquorum")));

        var next = (await admin.DescribeAsync("view", default)).Next.ShouldNotBeNull();

        (next.PersistenceId, next.Event.SequenceNr, $"{new Bytes(next.Event.Payload.Bytes)}").ShouldBe(("a", 1, "hi"));
        (await admin.ReadAsync("view", default)).Single().Account.KeptBytes.ShouldBeInRange(256, 511);
    }
}
