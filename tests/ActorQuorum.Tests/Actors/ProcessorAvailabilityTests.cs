using ActorQuorum.Actors.Requests;
using ActorQuorum.Tests.Hosting;

namespace ActorQuorum.Tests.Actors;

[Trait("Row", "CO-2")]
public sealed class ProcessorAvailabilityTests
{
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(10);
    private static readonly MemberId Two = new(2);
    private static readonly MemberId Three = new(3);

    private readonly List<(MemberId To, long Number)> _asked = [];
    private readonly HashSet<MemberId> _unreachable = [];
    private readonly RecordingLogger _logger = new();
    private ProcessorAvailability _availability;
    private TimeSpan _now;

    public ProcessorAvailabilityTests() => _availability = Of("a", "b");

    [Fact]
    public void A_new_leader_waits_for_an_answer_from_every_reachable_member()
    {
        Begin();
        Verdict("a").ShouldBe("waits");
        Tell(Two, "a", "b");
        Verdict("a").ShouldBe("waits");
        Tell(Three, "a");
        Verdict("a").ShouldBe("admitted");
        Verdict("b").ShouldBe("n3 runs a build without processor 'b': roll the build out there first");
    }

    [Fact]
    public void A_processor_that_the_leader_lacks_is_refused()
    {
        Begin();
        Verdict("c").ShouldBe("the leader n1 has no processor 'c': add it on every member before you send commands to it");
    }

    [Fact]
    public void An_unreachable_member_delays_no_command()
    {
        _unreachable.Add(Three);
        Begin();
        Tell(Two, "a");
        Verdict("a").ShouldBe("admitted");
    }

    [Fact]
    public void A_silent_member_delays_commands_for_an_election_timeout_at_most()
    {
        Begin();
        Tell(Two, "a");
        PassHearing(Silence - Moment, Two);
        Verdict("a").ShouldBe("waits");
        PassHearing(Moment, Two);
        Verdict("a").ShouldBe("admitted");
    }

    [Fact]
    public void A_silent_member_does_not_count_and_is_asked_again_when_it_returns()
    {
        BeginTold();
        PassHearing(Silence, Two);
        Verdict("b").ShouldBe("admitted");

        var before = NumberOf(Three);
        _availability.RecordContact(Three, _now);
        Verdict("b").ShouldBe("waits");
        _availability.RecordProcessors(Three, before, ["a", "b"]).ShouldBeFalse("the answer may come from an earlier process");
        Verdict("b").ShouldBe("waits");
        Tell(Three, "a", "b");
        Verdict("b").ShouldBe("admitted");
    }

    [Fact]
    public void An_answer_is_discarded_when_the_connection_is_lost()
    {
        BeginTold();
        var before = NumberOf(Two);
        _availability.RecordDisconnect(Two, _now);
        Verdict("a").ShouldBe("waits");
        _availability.RecordProcessors(Two, before, ["a", "b"]).ShouldBeFalse("the answer comes from an earlier process");
        Tell(Two, "b");
        Verdict("a").ShouldBe("n2 runs a build without processor 'a': roll the build out there first");

        _unreachable.Add(Two);
        _availability.RecordDisconnect(Two, _now);
        Verdict("a").ShouldBe("admitted", "n2 is down");
    }

    [Fact]
    public void A_member_with_an_unstable_connection_delays_commands_only_briefly()
    {
        BeginTold();
        for (var i = 0; i < 3; i++)
        {
            PassHearing(Silence / 3, Two);
            _availability.RecordDisconnect(Three, _now);
        }

        Verdict("a").ShouldBe("admitted");
    }

    [Fact]
    public void A_member_that_never_answers_is_assumed_to_have_no_processors()
    {
        Begin();
        Tell(Two, "a", "b");
        PassHearing(Silence - Moment, Two, Three);
        Verdict("a").ShouldBe("waits");
        PassHearing(Moment + Moment, Two, Three);
        Verdict("a").ShouldStartWith("n3 did not report whether it has processor 'a'");

        Tell(Three, "a");
        Verdict("a").ShouldBe("admitted");
    }

    [Fact]
    public void A_late_member_gets_the_full_time_to_answer()
    {
        Begin();
        Tell(Two, "a");
        PassHearing(Silence - Moment - Moment, Two);
        PassHearing(Silence - Moment, Two, Three);
        Verdict("a").ShouldBe("waits");
    }

    [Fact]
    public void A_request_is_repeated_often_until_it_is_answered_and_rarely_afterwards()
    {
        Begin();
        Tell(Two, "a", "b");
        _asked.Clear();
        PassHearing(Silence, Two, Three);
        _asked.Count(asked => asked.To == Three).ShouldBeInRange(3, 4);
        _asked.Where(asked => asked.To == Three).Select(asked => asked.Number).Distinct()
            .ShouldHaveSingleItem("retries use the same request number");
        _asked.Clear();
        PassHearing(2 * ProcessorAvailability.RepeatPeriod, Two, Three);
        _asked.Count(asked => asked.To == Two).ShouldBe(2);
        _asked.Count(asked => asked.To == Three).ShouldBe(2, "a member that never answers is asked less often");
    }

    [Fact]
    public void A_later_answer_replaces_the_processors_reported_before_a_restart()
    {
        BeginTold();
        Tell(Two, "a").ShouldBeTrue();
        Verdict("b").ShouldBe("n2 and n3 run a build without processor 'b': roll the build out there first");
        Tell(Two, "a").ShouldBeFalse("the answer has not changed");
    }

    [Fact]
    public void A_new_member_counts_after_its_first_answer()
    {
        BeginTold();
        var four = new MemberId(4);
        _availability.RecordContact(four, _now);
        Verdict("a").ShouldBe("waits");
        Tell(four, "x");
        Verdict("a").ShouldBe("n4 runs a build without processor 'a': roll the build out there first");
    }

    [Fact]
    public void A_new_term_starts_with_no_answers()
    {
        BeginTold();
        var before = NumberOf(Two);
        Begin();
        Verdict("a").ShouldBe("waits");
        _availability.RecordProcessors(Two, before, ["a", "b"]).ShouldBeFalse();
    }

    [Fact]
    public void A_leader_without_processors_sends_no_requests()
    {
        _availability = Of();
        Begin();
        _availability.RecordContact(Two, _now);
        _availability.RecordDisconnect(Two, _now);
        _asked.ShouldBeEmpty();
    }

    [Fact]
    public void A_refusal_lists_only_a_few_members()
    {
        Begin();
        for (var id = 2UL; id < 100; id++)
        {
            _availability.RecordContact(new(id), _now);
            Tell(new(id), "b");
        }

        Verdict("a").ShouldBe(
            "n10, n11, n12, n13, n14, n15, n16 and 91 more run a build without processor 'a': roll the build out there first");
    }

    [Fact]
    public void An_outdated_build_is_logged_once()
    {
        BeginTold();
        Tell(Three, "a");
        _logger.Warnings.ShouldHaveSingleItem().TrimEnd().ShouldBe(
            "n3 runs a build without the processors b. The leader n1 refuses commands for them while that member is connected");
    }

    private ProcessorAvailability Of(params string[] own) => new([.. own], Silence, Ask, 100, new(_logger, "n1", id => $"n{id.Value}"));

    private bool Ask(MemberId to, long number)
    {
        _asked.Add((to, number));
        return !_unreachable.Contains(to);
    }

    private void Begin() => _availability.Begin([Two, Three], _now);

    /// <summary>n2 has both processors, n3 has the first.</summary>
    private void BeginTold()
    {
        Begin();
        _availability.RecordContact(Two, _now);
        _availability.RecordContact(Three, _now);
        Tell(Two, "a", "b");
        Tell(Three, "a");
    }

    private bool Tell(MemberId member, params string[] names) => _availability.RecordProcessors(member, NumberOf(member), [.. names]);

    private long NumberOf(MemberId member) => _asked.Last(asked => asked.To == member).Number;

    private void PassHearing(TimeSpan time, params MemberId[] heard)
    {
        for (var until = _now + time; _now < until;)
        {
            _now += Moment;
            foreach (var member in heard) _availability.RecordContact(member, _now);
        }
    }

    private string Verdict(string processor) =>
        _availability.Admits(processor, _now, out var rejection) ? "admitted" : rejection ?? "waits";
}
