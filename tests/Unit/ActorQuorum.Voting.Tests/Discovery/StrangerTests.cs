using System.Net;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Voting.Discovery;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Voting.Tests.Discovery;

[Trait("Row", "QC-14")]
public sealed class StrangerTests
{
    [Theory]
    [InlineData(true, "192.0.2.1", false)]
    [InlineData(true, "127.0.0.1", true)]
    [InlineData(false, "192.0.2.1", true)]
    public async Task A_node_that_only_loopback_protects_connects_to_no_other_machine(bool isLocalOnly, string sender, bool isFound)
    {
        var announcement = AnnouncementCodec.Encode(7, new(new(2), "other", sender, 8080, 2));
        var self = new VotingMember(new(1), "self", "127.0.0.1", 8080, 1);
        var broadcast = new OneDatagram(announcement, IPAddress.Parse(sender));
        await using var discovery = new PeerDiscovery(broadcast, 7, self, NullLogger.Instance, new(TimeProvider.System, TimeSpan.Zero))
        {
            IgnoresOtherMachines = isLocalOnly,
        };
        List<VotingMember> found = [];

        discovery.Start(found.Add);

        found.Count.ShouldBe(isFound ? 1 : 0);
    }

    private sealed class OneDatagram(byte[] received, IPAddress source) : IBroadcast
    {
        public void Start(DatagramHandler receive) => receive(received, source);

        public void Send(ReadOnlyMemory<byte> datagram)
        {
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
