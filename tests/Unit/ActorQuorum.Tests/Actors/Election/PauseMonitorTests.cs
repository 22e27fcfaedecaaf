using ActorQuorum.Actors.Election;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Tests.Actors.Election;

public sealed class PauseMonitorTests
{
    private readonly DurationHistogram _delays = new();
    private readonly DurationHistogram _collections = new();
    private readonly PauseMonitor _watch;
    private TimeSpan _collected;

    public PauseMonitorTests()
    {
        _watch = new(Ms(25), Ms(300), () => _collected, _delays, _collections);
        _watch.OnTick(Ms(0));
        _watch.OnTick(Ms(25));
    }

    [Fact]
    public void A_pause_is_named_before_its_tick_arrives_and_until_it_is_too_old()
    {
        _collected = Ms(400);
        _watch.Describe(Ms(550)).ShouldBe("this node paused for 500 ms, mostly for garbage collection");

        var now = 550;
        for (; now < 1000; now += 25) _watch.OnTick(Ms(now));
        _watch.Describe(Ms(now))!.ShouldContain("500 ms");
        for (; now < 2000; now += 25) _watch.OnTick(Ms(now));
        _watch.Describe(Ms(now)).ShouldBeNull();

        DurationBuckets.Quantile(_delays.Counts, 1).ShouldBe(0.5);
        _collections.Counts.Sum().ShouldBe(1);
    }

    [Fact]
    public void The_log_line_of_an_election_names_a_pause_outside_the_collector()
    {
        var logger = new RecordingLogger();
        _collected = Ms(10);

        new RoleChangeLogger(logger, "n1", _ => "n2").Write(
            new(Role.Follower, Role.Candidate, 5, default, RoleCause.PreVotesWon, new(2), Ms(400), []), _watch.Describe(Ms(450)));

        logger.Infos.Single().ShouldContain("for 400 ms; this node paused for 400 ms, with 10 ms of garbage collection");
    }

    private static TimeSpan Ms(int count) => TimeSpan.FromMilliseconds(count);
}
