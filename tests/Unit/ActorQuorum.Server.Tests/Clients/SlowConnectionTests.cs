using ActorQuorum.Client.Transport;
using ActorQuorum.Client.Watches;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>A slow connection must not count as a dead one.</summary>
public sealed class SlowConnectionTests
{
    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void A_connection_is_not_replaced_during_its_handshake(bool isOpening, int replacements)
    {
        using var channel = new CountingChannel { IsOpening = isOpening };

        new Link(channel).Replace(generation: 0);

        channel.Replacements.ShouldBe(replacements);
    }

    [Theory]
    [InlineData(50_000, 0, false)]
    [InlineData(17, 0, true)]
    [InlineData(50_000, 1, true)]
    public void Only_the_parts_of_a_large_response_keep_a_stream_of_watches_alive(int bytesPerTick, int otherResponses, bool isSilent)
    {
        var pulse = new WatchHeartbeat();

        for (var tick = 1; tick <= 20; tick++) pulse.OnTick(tick * bytesPerTick, tick * otherResponses);

        pulse.IsSilent.ShouldBe(isSilent);
    }

    private sealed class CountingChannel : IChannel
    {
        public CallInvoker Calls => throw new NotSupportedException();

        public bool HasEverConnected => true;

        public bool IsOpening { get; init; }

        public long ReceivedBytes => 0;

        public int Replacements { get; private set; }

        public void CallWithoutPool(UrgentCall call) => call.Done(null);

        public void Reconnect() => Replacements++;

        public void Dispose()
        {
        }
    }
}
