using System.Text.Json.Nodes;
using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;

namespace ActorQuorum.Server.Tests.Etcd;

/// <summary>The node's reason travels beside etcd's fixed text.</summary>
public sealed class ErrorReasonTests
{
    private const string NoSpace = "etcdserver: mvcc: database space exceeded";
    private const string Reason = "the disk of Zürich is \"full\"";

    [Fact]
    public async Task The_gateway_adds_a_field_to_the_errors_of_calls_and_streams()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Failure = new QuorumException(QuorumError.NoSpace, Reason);

        var call = JsonNode.Parse((await fixture.Json.PostAsync("/v3/kv/put", """{"key":"YQ=="}""")).Body)!;
        var stream = JsonNode.Parse((await fixture.Json.PostAsync("/v3/maintenance/snapshot", "{}")).Body)!["error"]!;

        foreach (var error in (JsonNode[])[call, stream]) ((string?)error["message"], (string?)error["reason"]).ShouldBe((NoSpace, Reason));
    }

    [Fact]
    public void The_client_does_not_call_a_damaged_index_a_lost_quorum()
    {
        var damage = new CallFailedException(CallFailure.NoQuorum, $"etcdserver: request timed out: {EtcdErrors.IndexCorrupt}");

        ClientGateway.FormatMessage(QuorumError.NoLeader, damage).ShouldStartWith("corrupt index: ");
    }

    [Fact]
    public async Task The_client_shows_the_start_of_a_long_reason()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Failure = new QuorumException(QuorumError.NoSpace, Reason.PadRight(100_000, '.'));
        using var client = new QuorumClient(
            new QuorumClientOptions { Endpoints = [fixture.Server.Address], RequestTimeout = Eventually.Deadline });

        var error = await Should.ThrowAsync<QuorumException>(() => client.Store.PutAsync("a", "1"));

        (error.Error, error.Message).ShouldBe((QuorumError.NoSpace, $"{fixture.Server.Address}: {NoSpace}: {Reason.PadRight(1000, '.')}"));
    }
}
