using ActorQuorum.KeyValues.Etcd;
using Member = ActorQuorum.KeyValues.Etcd.Member;

namespace ActorQuorum.Server.Tests.Etcd;

public sealed class MemberListTests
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
}
