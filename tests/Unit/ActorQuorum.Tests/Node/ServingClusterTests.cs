using ActorQuorum.Etcd;
using ActorQuorum.Joining;

namespace ActorQuorum.Tests.Node;

public sealed class ServingClusterTests
{
    [Theory]
    [InlineData("[::0001]:7101", "[::0001]:7101", true)]
    [InlineData("[0:0:0:0:0:0:0:1]:7101", "[::1]:7101", true)]
    [InlineData("N1.example:7101", "n1.example:7101", true)]
    [InlineData("0.0.0.0:7101", "10.0.0.1:7101", true)]
    [InlineData("[::1]:7101", "[::2]:7101", false)]
    [InlineData("[::1]:7101", "[::1]:7102", false)]
    public void A_peer_address_matches_in_any_spelling(string stored, string listed, bool matches)
    {
        var response = new MemberListResponse { Members = { new Member { PeerURLs = { $"http://{listed}" } } } };

        new ServingCluster("", response).HasPeerAddress(stored).ShouldBe(matches);
    }
}
