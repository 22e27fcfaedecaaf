using ActorQuorum.Commands;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using static ActorQuorum.TestKit.Tests.Simulation.HandlerCluster;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>Handlers that hang or end their process. A handler hangs here by running the rest of the test itself.</summary>
[Trait("Row", "CO-2")]
public sealed class FailingHandlerTests
{
    private HandlerCluster _fixture = new();

    private SimulatedCluster Cluster => _fixture.Cluster;

    [Fact]
    public void A_handler_that_hangs_on_the_leader_fails_only_its_own_command()
    {
        var leader = _fixture.Leader;
        var requests = Array.ConvertAll(["1", "100", "2"], payload => Cluster.Enqueue(leader, "add", payload, timeoutSeconds: 7));
        string[] meanwhile = [];
        _fixture.When(
            leader, "100", () => meanwhile = [.. requests.Select(_fixture.Await), _fixture.Call(leader, "4"), .. Problems(leader)]);

        _fixture.Settle();

        const string Failure = "actorquorum: the processor 'add' did not return within 6.5 s, and its changes were discarded";
        meanwhile.ShouldBe(["1", Failure, "3", "7", "processor-hangs"]);
        Cluster.Nodes.ShouldAllBe(node => node.Content["sum"] == "7");
        _fixture.Calls.Count(call => call.Payload == "100").ShouldBe(1);
        Problems(leader).ShouldBeEmpty();
    }

    [Fact]
    public void A_command_that_hangs_twice_is_rejected_for_a_minute_without_another_call()
    {
        var leader = _fixture.Leader;
        List<string> retries = [];
        string[] others = [];
        var calls = 0;
        _fixture.When(leader, "100", () =>
        {
            if (++calls > 2) return;
            Cluster.RunFor(TimeSpan.FromSeconds(7));
            if (calls == 1)
            {
                _fixture.Call(leader, "100");
                return;
            }

            retries.AddRange(Enumerable.Range(0, 10).Select(_ => _fixture.Call(_fixture.Follower, "100")));
            var otherPayload = _fixture.Call(leader, "1");
            Cluster.RunFor(TimeSpan.FromMinutes(1));
            others = [otherPayload, _fixture.Call(leader, "100")];
        });

        _fixture.Call(leader, "100").ShouldContain("did not return");

        retries.Distinct().ShouldHaveSingleItem().ShouldContain("with the same payload");
        others.ShouldBe(["1", "101"]);
        calls.ShouldBe(3);
    }

    [Fact]
    public void A_command_that_hangs_only_once_can_be_retried()
    {
        var (calls, retry) = (0, "");
        _fixture.When(_fixture.Leader, "100", () =>
        {
            if (++calls > 1) return;
            Cluster.RunFor(TimeSpan.FromSeconds(7));
            retry = _fixture.Call(_fixture.Leader, "100");
        });

        _fixture.Call(_fixture.Leader, "100").ShouldContain("did not return");

        retry.ShouldBe("100");
    }

    [Fact]
    public void A_handler_that_hangs_on_a_follower_is_reported_and_not_called_again()
    {
        var follower = _fixture.Follower;
        string[] meanwhile = [];
        _fixture.When(follower, "1", () =>
        {
            Cluster.RunFor(TimeSpan.FromSeconds(7));
            meanwhile = [_fixture.Call(follower, "1"), _fixture.Call(follower, "1"), .. Problems(follower)];
            _fixture.Settle();
        });

        _fixture.Call(follower, "1").ShouldBe("1");
        _fixture.Settle();

        meanwhile.ShouldBe(["2", "3", "processor-hangs"]);
        _fixture.PayloadsOn(follower).ShouldBe(["1"]);
    }

    [Theory]
    [InlineData(2.5)]
    [InlineData(4)]
    [InlineData(6)]
    public void A_slow_handler_answers_in_time_through_a_follower_and_runs_on_each_member(double seconds)
    {
        _fixture.Handler = (_, store, payload) =>
        {
            RunOutside(() => Cluster.RunFor(TimeSpan.FromSeconds(seconds)));
            return Add(store, payload);
        };
        var follower = _fixture.Follower;
        var other = Cluster.Nodes.Single(node => node != follower && node != _fixture.Leader);
        Cluster.Crash(other);

        _fixture.Call(follower, "5").ShouldBe("5");

        _fixture.Settle();
        _fixture.Calls.Select(call => call.Node).ShouldBe([_fixture.Leader, follower]);
        Problems(follower).ShouldBeEmpty();
    }

    [Fact]
    public void A_follower_answers_before_its_own_call_if_the_command_has_waited_behind_another()
    {
        var follower = _fixture.Follower;
        var requests = Array.ConvertAll(["1", "2"], payload => Cluster.Enqueue(follower, "add", payload, timeoutSeconds: 7));
        _fixture.Handler = (node, store, payload) =>
        {
            if (node == _fixture.Leader || (node == follower && payload == "2"))
                RunOutside(() => Cluster.RunFor(TimeSpan.FromSeconds(2.6)));
            return Add(store, payload);
        };

        requests.Select(_fixture.Await).ShouldBe(["1", "3"]);
    }

    [Fact]
    public void A_follower_answers_later_commands_while_it_still_compares_a_slow_one()
    {
        var follower = _fixture.Follower;
        var meanwhile = (Answer: "", Duration: TimeSpan.Zero);
        _fixture.Handler = (node, store, payload) =>
        {
            if (payload == "100" && node == _fixture.Leader) RunOutside(() => Cluster.RunFor(TimeSpan.FromSeconds(5)));
            var startedAt = Cluster.Now;
            if (payload == "100" && node == follower) RunOutside(() => meanwhile = (_fixture.Call(follower, "1"), Cluster.Now - startedAt));
            return Add(store, payload);
        };

        _fixture.Call(follower, "100").ShouldBe("100");
        _fixture.Settle();

        meanwhile.Answer.ShouldBe("101");
        meanwhile.Duration.ShouldBeLessThan(TimeSpan.FromSeconds(1));
        _fixture.Calls.Where(call => call.Node == follower).Select(call => call.Payload).ShouldBe(["100", "1"]);
    }

    [Fact]
    public void A_command_that_ends_leaders_is_sent_to_only_two()
    {
        _fixture = new(nodes: 5, configure: node => node with { Election = node.Election with { Priority = node.Name == "n5" ? 0 : 1 } });
        _fixture.Handler = (node, store, payload) =>
        {
            if (payload == "100") Cluster.Crash(node, CrashMode.ProcessOnly);
            return Add(store, payload);
        };

        _fixture.Call(Cluster["n5"], "100").ShouldStartWith("the leader failed twice");

        _fixture.Call(Cluster["n5"], "1").ShouldBe("1");
        Cluster.Nodes.Count(node => node.IsRunning).ShouldBe(3);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_fails_the_command_that_has_ended_its_last_process(bool hasKey)
    {
        _fixture = new(nodes: 1);
        var node = _fixture.Leader;
        var plain = ProcessFields.Encode("add", "100"u8).Span;
        var command = hasKey ? WriteEnvelope.AddKey(plain, "key"u8) : WriteEnvelope.AddNumber(plain, new(Session: 7, 0, 0, Since: 1));
        _fixture.When(node, "100", () => Cluster.Crash(node, CrashMode.ProcessOnly));
        string Send() => _fixture.Await(Cluster.Send(node, RequestKind.Command, Consistency.Linearizable, command));
        Send().ShouldBe("n1 is gone");

        Cluster.Restart(node);

        Send().ShouldContain("the process of n1 ended while the processor 'add' ran this command");
        _fixture.Call(node, "1").ShouldBe("1");
        Problems(node).ShouldBe(["processor-crashed"]);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(5, 2)]
    public void A_follower_gets_past_the_calls_that_end_its_process(int commands, int expectedCrashes)
    {
        var follower = _fixture.Follower;
        _fixture.When(follower, "1", () => Cluster.Crash(follower, CrashMode.ProcessOnly));
        for (var sent = 0; sent < commands; sent++) _fixture.Call(_fixture.Leader, "1");
        _fixture.Settle();

        for (var restarts = 0; restarts < expectedCrashes; restarts++)
        {
            Cluster.Restart(follower);
            _fixture.Settle();
        }

        follower.Content["sum"].ShouldBe($"{commands}");
        Problems(follower).ShouldBe(["processor-crashed"]);
    }
}
