using ActorQuorum.Etcd;
using Akka.Configuration;
using Member = ActorQuorum.Etcd.Member;

namespace ActorQuorum.Server.Tests.Etcd;

public sealed class MemberListTests
{
    [Fact]
    public async Task Members_are_listed_with_their_urls()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var response = (await fixture.Client.CallAsync(ServerFixture.MemberList, new MemberListRequest())).Read(MemberListResponse.Parser);
        response.Header.MemberId.ShouldBe(0xA1UL);
        response.Members.ShouldBe(
        [
            new Member { ID = 0xA1, Name = "n1", PeerURLs = { "http://127.0.0.1:7101" }, ClientURLs = { "http://127.0.0.1:2391" } },
            new Member { ID = 0xB2, Name = "n2", PeerURLs = { "http://127.0.0.1:7102" }, ClientURLs = { "http://127.0.0.1:2392" } },
        ]);
        fixture.Node.LastConsistency.ShouldBeNull();
    }

    [Theory]
    [InlineData("akka.remote.socket.tls.enabled = on", "https://n1:1")]
    [InlineData("", "http://n1:1")]
    public async Task Peer_urls_show_whether_the_members_use_TLS(string setting, string url)
    {
        await using var cluster = new InMemoryCluster(1);
        var node = await cluster.StartAsync(
            "n1", change: options => options with { Akka = options.Akka.WithFallback(ConfigurationFactory.ParseString(setting)) });
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);
        var member = (await client.CallAsync(ServerFixture.MemberList, new MemberListRequest())).Read(MemberListResponse.Parser).Members[0];
        (member.PeerURLs[0], member.ClientURLs[0]).ShouldBe((url, "http://n1:2"));
    }

    [Fact]
    public async Task A_linearizable_member_list_requires_a_quorum()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Client.CallAsync(ServerFixture.MemberList, new MemberListRequest { Linearizable = true })).Code.ShouldBe(0);
        fixture.Node.LastConsistency.ShouldBe(Consistency.Linearizable);

        fixture.Node.Failure = new QuorumException(QuorumError.NoLeader, "nobody leads");
        (await fixture.Client.CallAsync(ServerFixture.MemberList, new MemberListRequest { Linearizable = true })).Code.ShouldBe(14);
        (await fixture.Client.CallAsync(ServerFixture.MemberList, new MemberListRequest())).Code.ShouldBe(0);
    }
}
