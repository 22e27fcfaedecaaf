using Grpc.Health.V1;
using static Grpc.Health.V1.HealthCheckResponse.Types;

namespace ActorQuorum.Server.Tests.Http;

public sealed class HealthServiceTests
{
    public const string Check = "/grpc.health.v1.Health/Check";
    public const string Watch = "/grpc.health.v1.Health/Watch";

    [Fact]
    public async Task A_node_that_cannot_serve_clients_is_live_but_not_ready()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await CheckAsync(fixture.Client, "")).ShouldBe(ServingStatus.Serving);

        fixture.Node.CanVote = false;
        (await CheckAsync(fixture.Client, "")).ShouldBe(ServingStatus.NotServing);
        (await CheckAsync(fixture.Client, "readiness")).ShouldBe(ServingStatus.NotServing);
        (await CheckAsync(fixture.Client, "liveness")).ShouldBe(ServingStatus.Serving);

        fixture.Node.Failure = new QuorumException(QuorumError.Stopped, "stopped");
        (await CheckAsync(fixture.Client, "liveness")).ShouldBe(ServingStatus.NotServing);
        (await fixture.Client.CallAsync(Check, new HealthCheckRequest { Service = "other" })).Code.ShouldBe(5);
    }

    [Fact]
    public async Task A_check_needs_no_login_and_works_at_both_addresses()
    {
        await using var fixture = await ServerFixture.OpenAsync(server: new() { AdminAddress = "127.0.0.1:0" });
        fixture.Node.IsLocked = true;
        using var admin = new WireClient(fixture.Server.AdminAddress!);
        (await CheckAsync(fixture.Client, "")).ShouldBe(ServingStatus.Serving);
        (await CheckAsync(admin, "")).ShouldBe(ServingStatus.Serving);
    }

    [Fact]
    public async Task A_watch_reports_each_change_and_the_drain()
    {
        var time = new ManualTime();
        await using var fixture = await ServerFixture.OpenAsync(time: time);
        fixture.Node.CanVote = false;
        await using var watch = await fixture.Client.OpenAsync(Watch, new HealthCheckRequest());
        (await ReadAsync()).ShouldBe(ServingStatus.NotServing);

        await Eventually.ShouldBeAsync(() => time.Waiting.Contains(TimeSpan.FromSeconds(1)), "the next check is scheduled");
        fixture.Node.CanVote = true;
        time.Advance(TimeSpan.FromSeconds(1));
        (await ReadAsync()).ShouldBe(ServingStatus.Serving);

        await fixture.Server.DrainAsync().InTime();
        (await ReadAsync()).ShouldBe(ServingStatus.NotServing);

        async Task<ServingStatus> ReadAsync() => (await WireClient.ReadAsync(watch, HealthCheckResponse.Parser)).Status;
    }

    private static async Task<ServingStatus> CheckAsync(WireClient client, string service) =>
        (await client.CallAsync(Check, new HealthCheckRequest { Service = service })).Read(HealthCheckResponse.Parser).Status;
}
