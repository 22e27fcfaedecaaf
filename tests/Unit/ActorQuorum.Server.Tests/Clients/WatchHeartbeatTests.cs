using ActorQuorum.Client.Watches;
using ActorQuorum.Stores;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>A local copy counts as current for as long as the heartbeat of its fail-fast watch trusts the node.</summary>
public sealed class WatchHeartbeatTests
{
    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1 << 20)]
    public void Nothing_that_a_lagging_node_sends_keeps_a_copy_current(bool sendsResponses, long bytesPerTick)
    {
        var heartbeat = new WatchHeartbeat(WatchKind.FailFast);
        heartbeat.OnResponse(isPong: true);
        heartbeat.OnPongWithoutLeader();
        Tick(heartbeat, sendsResponses, bytesPerTick);
        heartbeat.IsSilent.ShouldBeTrue();

        heartbeat.OnResponse(isPong: true);
        Tick(heartbeat, sendsResponses, bytesPerTick);
        heartbeat.IsSilent.ShouldBeFalse();
    }

    private static void Tick(WatchHeartbeat heartbeat, bool sendsResponses, long bytesPerTick)
    {
        for (var tick = 1; tick <= 4; tick++)
        {
            if (sendsResponses) heartbeat.OnResponse(isPong: false);
            heartbeat.OnTick(tick * bytesPerTick, responses: 0);
        }
    }
}
