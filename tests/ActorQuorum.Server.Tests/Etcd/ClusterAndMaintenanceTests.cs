using ActorQuorum.KeyValues.Etcd;
using ActorQuorum.Runtime;
using Member = ActorQuorum.KeyValues.Etcd.Member;

namespace ActorQuorum.Server.Tests.Etcd;

public sealed class ClusterAndMaintenanceTests
{
    [Fact]
    public async Task Members_are_listed_with_their_urls()
    {
        await using var rig = await ServerRig.OpenAsync();
        var response = (await rig.Client.CallAsync(ServerRig.MemberList, new MemberListRequest())).Read(MemberListResponse.Parser);
        response.Header.MemberId.ShouldBe(0xA1UL);
        response.Members.ShouldBe(
        [
            new Member { ID = 0xA1, Name = "n1", PeerURLs = { "http://127.0.0.1:7101" }, ClientURLs = { "http://127.0.0.1:2391" } },
            new Member { ID = 0xB2, Name = "n2", PeerURLs = { "http://127.0.0.1:7102" }, ClientURLs = { "http://127.0.0.1:2392" } },
        ]);
        rig.Node.LastConsistency.ShouldBeNull();
    }

    [Fact]
    public async Task A_linearizable_member_list_requires_a_quorum()
    {
        await using var rig = await ServerRig.OpenAsync();
        (await rig.Client.CallAsync(ServerRig.MemberList, new MemberListRequest { Linearizable = true })).Code.ShouldBe(0);
        rig.Node.LastConsistency.ShouldBe(Consistency.Linearizable);

        rig.Node.Failure = new QuorumException(QuorumError.NoLeader, "nobody leads");
        (await rig.Client.CallAsync(ServerRig.MemberList, new MemberListRequest { Linearizable = true })).Code.ShouldBe(14);
        (await rig.Client.CallAsync(ServerRig.MemberList, new MemberListRequest())).Code.ShouldBe(0);
    }

    [Fact]
    public async Task The_status_reports_the_state_of_the_node()
    {
        await using var rig = await ServerRig.OpenAsync();
        var status = (await rig.Client.CallAsync(ServerRig.Status, new StatusRequest())).Read(StatusResponse.Parser);
        status.Header = null;
        status.ShouldBe(new StatusResponse
        {
            Version = "3.5.13", DbSize = 12_345, DbSizeInUse = 12_345, Leader = 0xA1, RaftIndex = 1, RaftTerm = 7, RaftAppliedIndex = 0,
            ProductVersion = ProductVersion.Text,
        });
    }

    [Fact]
    public async Task The_status_lists_errors_if_the_node_has_no_leader_and_cannot_vote()
    {
        await using var rig = await ServerRig.OpenAsync();
        rig.Node.Leader = MemberId.None;
        rig.Node.CanVote = false;
        var status = (await rig.Client.CallAsync(ServerRig.Status, new StatusRequest())).Read(StatusResponse.Parser);
        status.Leader.ShouldBe(0UL);
        status.Errors.Count.ShouldBe(2);
        status.Errors[0].ShouldBe("etcdserver: no leader");
    }
}
