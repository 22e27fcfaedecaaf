using System.Text.Json.Nodes;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Http;

public sealed class ProblemTests
{
    [Theory]
    [InlineData(nameof(ProblemKind.LostValues), "lost-values", "LOST_VALUES", 200)]
    [InlineData(nameof(ProblemKind.CannotCatchUp), "cannot-catch-up", "CANNOT_CATCH_UP", 503)]
    [InlineData(nameof(ProblemKind.DamagedIndex), "damaged-index", "DAMAGED_INDEX", 503)]
    [InlineData(nameof(ProblemKind.DiskNearlyFull), "disk-nearly-full", null, 200)]
    public async Task A_problem_is_shown_everywhere_but_fails_only_the_probes_that_it_should(
        string problem, string kind, string? reason, int readiness)
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new JsonClient(server.Address);
        await Eventually.ShouldBeAsync(async () => (await client.GetAsync("/health")).Status == 200, "the node is healthy");
        node.Problems.Set(new(Enum.Parse<ProblemKind>(problem), "It is \"bad\".", "Act."));

        var health = await client.GetAsync("/health");
        health.Status.ShouldBe(reason is null ? 200 : 503);
        var body = JsonNode.Parse(health.Body)!;
        ((string?)body["reason"]).ShouldBe(reason is null ? "" : $"{reason} It is \"bad\".");
        ((string?)body["problems"]![0]!["kind"], (string?)body["problems"]![0]!["remedy"]).ShouldBe((kind, "Act."));
        (await client.GetAsync($"/health?exclude={reason}")).Status.ShouldBe(200);
        (await client.GetAsync("/health?serializable=true")).Status.ShouldBe(200);
        (await client.GetAsync("/livez")).Status.ShouldBe(200);
        (await client.GetAsync("/readyz")).Status.ShouldBe(readiness);
        (await client.GetAsync("/metrics")).Body.ShouldMatch($"actorquorum_problem{{[^}}]*kind=\"{kind}\"[^}}]*}} 1\n");
        var status = JsonParser.Default.Parse<StatusResponse>((await client.PostAsync("/v3/maintenance/status", "{}")).Body);
        status.Problems.Single().Kind.ShouldBe(kind);
        status.Errors.ShouldBe(reason is null ? [] : ["actorquorum: It is \"bad\". Act."]);
    }

    [Fact]
    public async Task The_problem_of_another_member_is_shown_but_fails_no_probe()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Problems = [new(new(0xB2), "cannot-catch-up", "Stuck.", "Act.")];

        (await fixture.Json.GetAsync("/health")).Body.ShouldBe(
            """{"health":"true","reason":"","problems":"""
            + """[{"member":"b2","kind":"cannot-catch-up","description":"Stuck.","remedy":"Act.","warning":false}]}""");
        (await fixture.Json.GetAsync("/readyz")).Status.ShouldBe(200);
    }
}
