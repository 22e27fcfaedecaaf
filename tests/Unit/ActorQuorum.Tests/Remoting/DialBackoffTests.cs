using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Tests.ActorSystems;
using Akka.Actor;

namespace ActorQuorum.Tests.Remoting;

public sealed class DialBackoffTests
{
    private static readonly Address s_member = new("tcp", "actorquorum", "10.0.0.2", 7102);

    private readonly ManualTime _time = new();

    [Fact]
    public async Task The_delay_doubles_up_to_a_limit_and_is_reset_by_a_connection()
    {
        var backoff = new DialBackoff(_time);
        backoff.WaitAsync(s_member, default).IsCompleted.ShouldBeTrue();
        foreach (var delay in new[] { 50, 100, 200, 400, 500, 500 }.Select(ms => TimeSpan.FromMilliseconds(ms)))
        {
            backoff.OnFailed(s_member);
            var due = backoff.WaitAsync(s_member, default);
            _time.Waiting.ShouldBe([delay]);
            _time.Advance(delay);
            await due.InTime();
        }

        backoff.OnFailed(s_member);
        backoff.OnConnected(s_member);
        backoff.WaitAsync(s_member, default).IsCompleted.ShouldBeTrue();
    }

    [Fact]
    public async Task An_incoming_connection_ends_all_delays()
    {
        var backoff = new DialBackoff(_time);
        backoff.OnFailed(s_member);
        var due = backoff.WaitAsync(s_member, default);
        due.IsCompleted.ShouldBeFalse();
        backoff.Reset();
        await due.InTime();
        backoff.WaitAsync(s_member, default).IsCompleted.ShouldBeTrue();
    }

    [Fact]
    public async Task A_stopped_member_is_dialed_less_and_less_often()
    {
        await using var systems = new NodeSystems();
        var system = systems.Create();
        var absent = ((ExtendedActorSystem)system).Provider.ResolveActorRef($"akka.tcp://actorquorum@{Loopback.FreeAddress()}/user/node");
        var start = TimeProvider.System.GetTimestamp();
        await Eventually.ShouldBeAsync(
            () =>
            {
                absent.Tell("hello");
                return systems.Loggers.Lines
                    .Count(line => line.Contains("Tried to associate with unreachable", StringComparison.Ordinal)) >= 6;
            },
            "six connection attempts are made");

        TimeProvider.System.GetElapsedTime(start).ShouldBeGreaterThan(TimeSpan.FromMilliseconds(50 + 100 + 200 + 400 + 500 - 50));
    }
}
