using ActorQuorum.BackgroundTasks.Upgrades;

namespace ActorQuorum.Tests.BackgroundTasks;

[Trait("Row", "CO-2")]
public sealed class ProcessorAvailabilityTests
{
    private static readonly TimeSpan SilenceTimeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);
    private static readonly MemberId Two = new(2);
    private static readonly MemberId Three = new(3);

    private readonly List<(MemberId To, long Number)> _requests = [];
    private readonly HashSet<MemberId> _unreachable = [];
    private readonly RecordingLogger _logger = new();
    private ProcessorAvailability _availability;
    private TimeSpan _now;

    public ProcessorAvailabilityTests() => _availability = CreateAvailability("a", "b");

    [Fact]
    public void A_new_leader_waits_for_an_answer_from_every_reachable_member()
    {
        Begin();
        Verdict("a").ShouldBe("waits");
        ReportProcessors(Two, "a", "b");
        Verdict("a").ShouldBe("waits");
        ReportProcessors(Three, "a");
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
        ReportProcessors(Two, "a");
        Verdict("a").ShouldBe("admitted");
    }

    [Fact]
    public void A_silent_member_delays_commands_for_an_election_timeout_at_most()
    {
        Begin();
        ReportProcessors(Two, "a");
        AdvanceInContactWith(SilenceTimeout - Step, Two);
        Verdict("a").ShouldBe("waits");
        AdvanceInContactWith(Step, Two);
        Verdict("a").ShouldBe("admitted");
    }

    [Fact]
    public void A_silent_member_does_not_count_and_is_asked_again_when_it_returns()
    {
        BeginWithAnswers();
        AdvanceInContactWith(SilenceTimeout, Two);
        Verdict("b").ShouldBe("admitted");

        var before = GetRequestNumber(Three);
        _availability.RecordContact(Three, _now);
        Verdict("b").ShouldBe("waits");
        _availability.RecordProcessors(Three, before, ["a", "b"]).ShouldBeFalse("the answer may come from an earlier process");
        Verdict("b").ShouldBe("waits");
        ReportProcessors(Three, "a", "b");
        Verdict("b").ShouldBe("admitted");
    }

    [Fact]
    public void An_answer_is_discarded_when_the_connection_is_lost()
    {
        BeginWithAnswers();
        var before = GetRequestNumber(Two);
        _availability.RecordDisconnect(Two, _now);
        Verdict("a").ShouldBe("waits");
        _availability.RecordProcessors(Two, before, ["a", "b"]).ShouldBeFalse("the answer comes from an earlier process");
        ReportProcessors(Two, "b");
        Verdict("a").ShouldBe("n2 runs a build without processor 'a': roll the build out there first");

        _unreachable.Add(Two);
        _availability.RecordDisconnect(Two, _now);
        Verdict("a").ShouldBe("admitted", "n2 is down");
    }

    [Fact]
    public void A_member_with_an_unstable_connection_delays_commands_only_briefly()
    {
        BeginWithAnswers();
        for (var i = 0; i < 3; i++)
        {
            AdvanceInContactWith(SilenceTimeout / 3, Two);
            _availability.RecordDisconnect(Three, _now);
        }

        Verdict("a").ShouldBe("admitted");
    }

    [Fact]
    public void A_member_that_never_answers_is_assumed_to_have_no_processors()
    {
        Begin();
        ReportProcessors(Two, "a", "b");
        AdvanceInContactWith(SilenceTimeout - Step, Two, Three);
        Verdict("a").ShouldBe("waits");
        AdvanceInContactWith(Step + Step, Two, Three);
        Verdict("a").ShouldStartWith("n3 did not report whether it has processor 'a'");

        ReportProcessors(Three, "a");
        Verdict("a").ShouldBe("admitted");
    }

    [Fact]
    public void A_late_member_gets_the_full_time_to_answer()
    {
        Begin();
        ReportProcessors(Two, "a");
        AdvanceInContactWith(SilenceTimeout - Step - Step, Two);
        AdvanceInContactWith(SilenceTimeout - Step, Two, Three);
        Verdict("a").ShouldBe("waits");
    }

    [Fact]
    public void A_request_is_repeated_often_until_it_is_answered_and_rarely_afterwards()
    {
        Begin();
        ReportProcessors(Two, "a", "b");
        _requests.Clear();
        AdvanceInContactWith(SilenceTimeout, Two, Three);
        _requests.Count(request => request.To == Three).ShouldBeInRange(3, 4);
        _requests.Where(request => request.To == Three).Select(request => request.Number).Distinct()
            .ShouldHaveSingleItem("retries use the same request number");
        _requests.Clear();
        AdvanceInContactWith(2 * ProcessorAvailability.PollPeriod, Two, Three);
        _requests.Count(request => request.To == Two).ShouldBe(2);
        _requests.Count(request => request.To == Three).ShouldBe(2, "a member that never answers is asked less often");
    }

    [Fact]
    public void A_later_answer_replaces_the_processors_reported_before_a_restart()
    {
        BeginWithAnswers();
        ReportProcessors(Two, "a").ShouldBeTrue();
        Verdict("b").ShouldBe("n2 and n3 run a build without processor 'b': roll the build out there first");
        ReportProcessors(Two, "a").ShouldBeFalse("the answer has not changed");
    }

    [Fact]
    public void A_new_member_counts_after_its_first_answer()
    {
        BeginWithAnswers();
        var four = new MemberId(4);
        _availability.RecordContact(four, _now);
        Verdict("a").ShouldBe("waits");
        ReportProcessors(four, "x");
        Verdict("a").ShouldBe("n4 runs a build without processor 'a': roll the build out there first");
    }

    [Fact]
    public void A_new_term_starts_with_no_answers()
    {
        BeginWithAnswers();
        var before = GetRequestNumber(Two);
        Begin();
        Verdict("a").ShouldBe("waits");
        _availability.RecordProcessors(Two, before, ["a", "b"]).ShouldBeFalse();
    }

    [Fact]
    public void A_leader_without_processors_sends_no_requests()
    {
        _availability = CreateAvailability();
        Begin();
        _availability.RecordContact(Two, _now);
        _availability.RecordDisconnect(Two, _now);
        _requests.ShouldBeEmpty();
    }

    [Fact]
    public void A_refusal_lists_only_a_few_members()
    {
        Begin();
        for (var id = 2UL; id < 100; id++)
        {
            _availability.RecordContact(new(id), _now);
            ReportProcessors(new(id), "b");
        }

        Verdict("a").ShouldBe(
            "n10, n11, n12, n13, n14, n15, n16 and 91 more run a build without processor 'a': roll the build out there first");
    }

    [Fact]
    public void An_outdated_build_is_logged_once()
    {
        BeginWithAnswers();
        ReportProcessors(Three, "a");
        _logger.Warnings.ShouldHaveSingleItem().TrimEnd().ShouldBe(
            "n3 is running a build without the processors b. The leader n1 will reject commands for them while that member is connected");
    }

    private ProcessorAvailability CreateAvailability(params string[] processors) =>
        new([.. processors], SilenceTimeout, Ask, 100, _logger, "n1", id => $"n{id.Value}");

    private bool Ask(MemberId to, long number)
    {
        _requests.Add((to, number));
        return !_unreachable.Contains(to);
    }

    private void Begin() => _availability.Begin([Two, Three], _now);

    /// <summary>n2 has both processors, n3 has the first.</summary>
    private void BeginWithAnswers()
    {
        Begin();
        _availability.RecordContact(Two, _now);
        _availability.RecordContact(Three, _now);
        ReportProcessors(Two, "a", "b");
        ReportProcessors(Three, "a");
    }

    private bool ReportProcessors(MemberId member, params string[] names) =>
        _availability.RecordProcessors(member, GetRequestNumber(member), [.. names]);

    private long GetRequestNumber(MemberId member) => _requests.Last(request => request.To == member).Number;

    private void AdvanceInContactWith(TimeSpan time, params MemberId[] members)
    {
        for (var until = _now + time; _now < until;)
        {
            _now += Step;
            foreach (var member in members) _availability.RecordContact(member, _now);
        }
    }

    private string Verdict(string processor) =>
        _availability.Admits(processor, _now, out var rejection) ? "admitted" : rejection ?? "waits";
}
