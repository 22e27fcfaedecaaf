using System.Net;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Tests.Remoting;

public sealed class PendingConnectionsTests
{
    private readonly PendingConnections _pending = new(limit: 4);

    [Theory]
    [InlineData("10.0.0.1", "10.0.0.9", "10.0.0.9")]
    [InlineData("10.0.0.1", "::ffff:10.0.0.9", "10.0.0.9")]
    [InlineData("fe80::1", "2001:db8::1", "2001:db8::2")]
    public void A_host_with_many_connections_evicts_only_its_own(string member, string flooder, string sameFlooder)
    {
        using var first = Open(member);
        var others = Enumerable.Range(0, 100).Select(i => Open(i % 2 == 0 ? flooder : sameFlooder)).ToList();
        first.IsCancellationRequested.ShouldBeFalse();
        others.Select(other => other.IsCancellationRequested).ShouldBe([.. Enumerable.Repeat(true, 97), false, false, false]);
        others.ForEach(other => other.Dispose());
    }

    [Fact]
    public void Connections_that_have_ended_do_not_count()
    {
        using var handshake = new CancellationTokenSource();
        for (var i = 0; i < 10; i++) _pending.Remove(_pending.Add(IPAddress.Loopback, handshake));
        handshake.IsCancellationRequested.ShouldBeFalse();
    }

    private CancellationTokenSource Open(string from)
    {
        var handshake = new CancellationTokenSource();
        _pending.Add(IPAddress.Parse(from), handshake);
        return handshake;
    }
}
