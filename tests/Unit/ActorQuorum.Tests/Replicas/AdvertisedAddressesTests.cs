using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Replicas;

namespace ActorQuorum.Tests.Replicas;

public sealed class AdvertisedAddressesTests
{
    private static readonly MemberInfo s_self = new(new(1), "n1", "10.0.0.1:7101", "10.0.0.1:2391");

    [Theory]
    [InlineData("n2.example:7102", "0.0.0.0:2392", "n2.example:7102", "n2.example:2392")]
    [InlineData("10.0.0.2:7102", "[::]:2392", "10.0.0.2:7102", "10.0.0.2:2392")]
    [InlineData("10.0.0.2:7102", "0:2392", "10.0.0.2:7102", "10.0.0.2:2392")]
    [InlineData("10.0.0.2:7102", "[::ffff:0.0.0.0]:2392", "10.0.0.2:7102", "10.0.0.2:2392")]
    [InlineData("[fd00::2]:7102", "[0:0:0:0:0:0:0:0]:2392", "[fd00::2]:7102", "[fd00::2]:2392")]
    [InlineData("[fd00::2]:7102", "0.0.0.0:2392", "[fd00::2]:7102", "")]
    [InlineData("[::]:7102", "0.0.0.0:2392", "[::1]:7102", "127.0.0.1:2392")]
    [InlineData("0.0.0.0:7102", "0.0.0.0:2392", "127.0.0.1:7102", "127.0.0.1:2392")]
    public void Stored_wildcards_are_replaced(string peer, string client, string advertisedPeer, string advertisedClient)
    {
        var member = new AdvertisedAddresses(s_self, [s_self]).Of(Stored(peer, client));

        (member.PeerAddress, member.ClientAddress).ShouldBe((advertisedPeer, advertisedClient));
    }

    [Fact]
    public void The_configuration_replaces_a_stored_wildcard_but_no_other_address()
    {
        var configured = new MemberInfo(new(2), "n2", "10.0.0.2:7102", "10.0.0.2:2392");
        var addresses = new AdvertisedAddresses(s_self, [s_self, configured]);

        addresses.Of(Stored("0.0.0.0:7102", "0.0.0.0:2392")).ShouldBe(configured);
        addresses.Of(Stored("a:1", "a:2")).ShouldBe(configured with { PeerAddress = "a:1", ClientAddress = "a:2" });
    }

    [Theory]
    [InlineData("10.0.0.2:7102", "n1.example:7101")]
    [InlineData("0.0.0.0:7102", "127.0.0.1:7101")]
    public void A_node_replaces_its_own_wildcard_with_a_host_that_the_others_can_reach(string otherPeer, string advertised)
    {
        var self = s_self with { PeerAddress = "0.0.0.0:7101", ClientAddress = "n1.example:2391" };

        new AdvertisedAddresses(self, [self, new(new(2), "n2", otherPeer, "")]).Of(self).PeerAddress.ShouldBe(advertised);
    }

    [Fact]
    public void A_change_accepts_a_wildcard_peer_address_only_on_one_machine()
    {
        var added = new MemberContact("n2", "0.0.0.0:7102", "0.0.0.0:2392");

        AdvertisedAddresses.ForChange(added, [s_self with { PeerAddress = "localhost:7101" }])
            .ShouldBe(new("n2", "127.0.0.1:7102", "127.0.0.1:2392"));
        Should.Throw<ArgumentException>(() => AdvertisedAddresses.ForChange(added, [s_self])).Message.ShouldContain("peers.listen");
        AdvertisedAddresses.ForChange(new("", "", "[::]:9"), [s_self], s_self.Id).ShouldBe(new("", "", "10.0.0.1:9"));
    }

    private static ClusterMember Stored(string peer, string client) => new(new(2), 1) { IsVoter = true, Contact = new("n2", peer, client) };
}
