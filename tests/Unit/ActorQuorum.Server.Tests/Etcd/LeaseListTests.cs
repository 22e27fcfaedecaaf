using System.Text;
using System.Text.Json.Nodes;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Tests.Http;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.Stores;

namespace ActorQuorum.Server.Tests.Etcd;

/// <summary>Lists of leases and of their keys are sent as the store has encoded them.</summary>
public sealed class LeaseListTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(100)]
    public async Task A_lease_has_its_keys_and_its_TTL_in_gRPC_and_in_JSON(int count)
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);
        using var json = new JsonClient(server.Address);
        var id = await node.Store.Leases.GrantAsync(TimeSpan.FromSeconds(600));
        string[] keys = [.. Enumerable.Range(0, count).Select(number => $"{number:000}".PadRight(2000, 'k'))];
        await node.Store.CommitAsync(keys.Aggregate(new StoreTransaction().Put("other", ""), (puts, key) => puts.Put(key, "", id)));

        var reply = await client.CallAsync("/etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = id, Keys = true });
        var body = JsonNode.Parse((await json.PostAsync("/v3/lease/timetolive", $$"""{"ID":"{{id}}","keys":true}""")).Body)!;

        var response = reply.Read(LeaseTimeToLiveResponse.Parser);
        (response.Header.Revision, response.ID, response.GrantedTTL).ShouldBe((2, id, 600));
        response.Keys.Select(key => key.ToStringUtf8()).ShouldBe(keys);
        ($"{body["header"]!["revision"]}", $"{body["ID"]}", $"{body["grantedTTL"]}").ShouldBe(("2", $"{id}", "600"));
        (body["keys"]?.AsArray() ?? []).Select(key => Encoding.UTF8.GetString(Convert.FromBase64String($"{key}"))).ShouldBe(keys);
    }

    [Fact]
    public async Task A_list_needs_memory_only_for_its_encoded_bytes()
    {
        const int Leases = 20_000;
        const int BytesPerLease = 12;
        await using var fixture = await ServerFixture.OpenAsync(new() { ClientMemoryBytes = 3 * Leases * BytesPerLease });
        for (var i = 0; i < Leases; i++) await fixture.Node.ProposeAsync(LeaseRequests.Grant(long.MaxValue - i, 60));

        var reply = await fixture.Client.CallAsync("/etcdserverpb.Lease/LeaseLeases", new LeaseLeasesRequest());

        reply.Read(LeaseLeasesResponse.Parser).Leases.Count.ShouldBe(Leases);
        var body = JsonNode.Parse((await fixture.Json.PostAsync("/v3/lease/leases", "{}")).Body)!;
        body["leases"]!.AsArray().Select(lease => $"{lease!["ID"]}").Distinct().Count().ShouldBe(Leases);
    }
}
