using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Etcd;

namespace ActorQuorum.Server.Tests.Http;

public sealed class MonitorPagesTests
{
    private static readonly JsonReply s_healthy = new(200, "application/json", """{"health":"true","reason":""}""");

    private static JsonReply Unhealthy(string reason) => new(503, "application/json", $$"""{"health":"false","reason":"{{reason}}"}""");

    [Fact]
    public async Task A_node_with_a_quorum_is_healthy()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Json.GetAsync("/health")).ShouldBe(s_healthy);
        fixture.Node.LastConsistency.ShouldBe(Consistency.Linearizable);
    }

    [Fact]
    [Trait("Row", "RN-3")]
    public async Task A_node_without_a_leader_or_a_quorum_is_not_healthy()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Leader = MemberId.None;
        (await fixture.Json.GetAsync("/health")).ShouldBe(Unhealthy("RAFT NO LEADER"));
        (await fixture.Json.GetAsync("/health?serializable=true")).ShouldBe(s_healthy);

        fixture.Node.Leader = new MemberId(0xA1);
        fixture.Node.Failure = new QuorumException(QuorumError.TimedOut, "no majority answers");
        (await fixture.Json.GetAsync("/health")).ShouldBe(Unhealthy("RANGE ERROR:etcdserver: request timed out"));
        (await fixture.Json.GetAsync("/readyz")).Status.ShouldBe(503);
    }

    [Fact]
    public async Task A_node_that_cannot_do_its_job_is_alive_but_not_ready()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.CanVote = false;
        (await fixture.Json.GetAsync("/readyz")).Body.ShouldStartWith("[-]member failed: the cluster has not accepted");

        (fixture.Node.CanVote, fixture.Node.Trouble) = (true, MemberHealthIssue.DiskHung);
        (await fixture.Json.GetAsync("/readyz")).Body.ShouldStartWith("[-]member failed: The disk of n1 is not completing writes");
        (await fixture.Json.GetAsync("/health")).ShouldBe(Unhealthy("MEMBER DiskHung"));
        (await fixture.Json.PostAsync("/v3/maintenance/status", "{}")).Body.ShouldContain("Check that disk");
        (await fixture.Json.GetAsync("/livez")).Body.ShouldBe("ok\n");
    }

    [Fact]
    public async Task A_node_that_does_not_answer_in_a_second_is_not_healthy()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.BlocksLinearizableQueries = true;
        (await fixture.Json.GetAsync("/health")).ShouldBe(Unhealthy("RANGE ERROR:etcdserver: request timed out"));
        (await fixture.Json.GetAsync("/livez")).Body.ShouldBe("ok\n");
    }

    [Fact]
    public async Task An_alarm_makes_the_node_unhealthy_unless_it_is_excluded()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Json.PostAsync("/v3/maintenance/alarm", """{"action":"ACTIVATE","memberID":"161","alarm":"NOSPACE"}"""))
            .Status.ShouldBe(200);
        (await fixture.Json.GetAsync("/health")).ShouldBe(Unhealthy("ALARM NOSPACE"));
        (await fixture.Json.GetAsync("/health?exclude=NOSPACE")).ShouldBe(s_healthy);
        (await fixture.Json.GetAsync("/readyz")).Body.ShouldBe("ok\n");
    }

    [Theory]
    [InlineData(0xA1, false)]
    [InlineData(0xB2, true)]
    [InlineData(0, false)]
    public async Task Only_a_node_with_damaged_data_is_unhealthy(ulong damaged, bool isHealthy)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Corrupt, MemberID = damaged };
        await fixture.Node.ProposeAsync(Command.Encode(CommandKind.ClusterAlarm, alarm, Caller.Process));
        (await fixture.Json.GetAsync("/health")).ShouldBe(isHealthy ? s_healthy : Unhealthy("ALARM CORRUPT"));
        (await fixture.Json.GetAsync("/readyz")).Status.ShouldBe(isHealthy ? 200 : 503);
    }

    [Fact]
    public async Task The_version_page_reports_the_etcd_API_version()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Json.GetAsync("/version"))
            .ShouldBe(new JsonReply(200, "application/json", """{"etcdserver":"3.6.0","etcdcluster":"3.6.0","storage":"3.6.0"}"""));
    }

    [Theory]
    [InlineData("POST")]
    [InlineData("PUT")]
    [InlineData("DELETE")]
    public async Task Pages_only_support_GET(string verb)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        foreach (var path in new[] { "/health", "/version" })
        {
            (await fixture.Json.SendAsync(new HttpMethod(verb), path, null)).ShouldBe(
                new JsonReply(405, "text/plain; charset=utf-8", "Method Not Allowed\n", "GET"));
        }
    }
}
