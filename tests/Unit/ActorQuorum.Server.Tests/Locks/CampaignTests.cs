using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Locks;

public sealed class CampaignTests
{
    private const string Service = "/v3electionpb.Election/";
    private static readonly LeaderRequest s_election = new() { Name = ByteString.CopyFromUtf8("orders") };

    [Fact]
    public async Task A_candidate_leads_although_a_data_key_is_older()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await new QuorumStore(fixture.Node).PutAsync("orders/1", "data");
        await using var answers = await fixture.Client.OpenAsync(Service + "Observe", s_election).InTime();
        await WireClient.ReadAsync(answers, LeaderResponse.Parser);

        var leader = await CampaignAsync(fixture);

        (await WireClient.ReadAsync(answers, LeaderResponse.Parser)).Kv.Key.ShouldBe(leader.Key);
        (await fixture.Client.CallAsync(Service + "Leader", s_election)).Read(LeaderResponse.Parser).Kv.Key.ShouldBe(leader.Key);
    }

    /// <summary>With a new lease, a key that is named after a short lease id would look like data.</summary>
    [Fact]
    public async Task A_leader_that_proclaims_without_its_lease_remains_a_candidate()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var leader = await CampaignAsync(fixture);
        var proclaim = new ProclaimRequest { Leader = new(leader) { Lease = 0 }, Value = ByteString.CopyFromUtf8("new") };

        (await fixture.Client.CallAsync(Service + "Proclaim", proclaim)).Code.ShouldBe(0);

        var key = (await fixture.Client.CallAsync(Service + "Leader", s_election)).Read(LeaderResponse.Parser).Kv;
        (key.Value, key.Lease).ShouldBe((proclaim.Value, leader.Lease));
    }

    private static async Task<LeaderKey> CampaignAsync(ServerFixture fixture)
    {
        var lease = await new QuorumLeases(fixture.Node).GrantAsync(TimeSpan.FromMinutes(10), id: 255);
        var request = new CampaignRequest { Name = s_election.Name, Lease = lease };
        return (await fixture.Client.CallAsync(Service + "Campaign", request).InTime()).Read(CampaignResponse.Parser).Leader;
    }
}
