using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class WriteInDoubtTests
{
    [Theory]
    [InlineData(401)]
    [InlineData(404)]
    public void The_refusal_of_a_proxy_leaves_an_earlier_attempt_in_doubt(int status)
    {
        using var session = new Session([new("127.0.0.1:1")]);
        var endpoint = session.Endpoints[0];
        var time = new ManualTime();
        var rules = new CallRules(RetryMode.Deduplicated, new(time.GetTimestamp(), TimeSpan.FromSeconds(10))) { IsNewMethod = true };
        var failover = new Failover(rules, session, time);

        failover.OnFailed(endpoint, new(CallFailure.ResponseLost, "no answer"));
        failover.OnFailed(endpoint, endpoint.TranslateException(NonGrpcResponse.ToException(status)));
        time.Advance(TimeSpan.FromSeconds(10));

        failover.Next().ShouldBeOfType<FailoverStep.GiveUp>().Failure.Failure.ShouldBe(CallFailure.ResponseLost);
    }
}
