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
        await using var rig = await ServerRig.OpenAsync();
        (await CheckAsync(rig.Client, "")).ShouldBe(ServingStatus.Serving);

        rig.Node.CanVote = false;
        (await CheckAsync(rig.Client, "")).ShouldBe(ServingStatus.NotServing);
        (await CheckAsync(rig.Client, "readiness")).ShouldBe(ServingStatus.NotServing);
        (await CheckAsync(rig.Client, "liveness")).ShouldBe(ServingStatus.Serving);

        rig.Node.Failure = new QuorumException(QuorumError.Stopped, "stopped");
        (await CheckAsync(rig.Client, "liveness")).ShouldBe(ServingStatus.NotServing);
        (await rig.Client.CallAsync(Check, new HealthCheckRequest { Service = "other" })).Code.ShouldBe(5);
    }

    [Fact]
    public async Task A_check_needs_no_login_and_works_at_both_addresses()
    {
        await using var rig = await ServerRig.OpenAsync(server: new() { AdminAddress = "127.0.0.1:0" });
        rig.Node.IsLocked = true;
        using var admin = new WireClient(rig.Server.AdminAddress!);
        (await CheckAsync(rig.Client, "")).ShouldBe(ServingStatus.Serving);
        (await CheckAsync(admin, "")).ShouldBe(ServingStatus.Serving);
    }

    [Fact]
    public async Task A_watch_reports_each_change_and_the_drain()
    {
        var time = new ManualTime();
        await using var rig = await ServerRig.OpenAsync(time: time);
        rig.Node.CanVote = false;
        await using var watch = await rig.Client.OpenAsync(Watch, new HealthCheckRequest());
        (await ReadAsync()).ShouldBe(ServingStatus.NotServing);

        await Eventually.ShouldBeAsync(() => time.Waiting.Contains(TimeSpan.FromSeconds(1)), "the next check is scheduled");
        rig.Node.CanVote = true;
        time.Advance(TimeSpan.FromSeconds(1));
        (await ReadAsync()).ShouldBe(ServingStatus.Serving);

        await rig.Server.DrainAsync().InTime();
        (await ReadAsync()).ShouldBe(ServingStatus.NotServing);

        async Task<ServingStatus> ReadAsync() => (await WireClient.ReadAsync(watch, HealthCheckResponse.Parser)).Status;
    }

    private static async Task<ServingStatus> CheckAsync(WireClient client, string service) =>
        (await client.CallAsync(Check, new HealthCheckRequest { Service = service })).Read(HealthCheckResponse.Parser).Status;
}
