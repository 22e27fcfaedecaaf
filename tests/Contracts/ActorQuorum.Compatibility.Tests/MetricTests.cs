using ActorQuorum.Compatibility.Tests.Items;

namespace ActorQuorum.Compatibility.Tests;

[Collection(nameof(RunningNodes))]
public sealed class MetricTests(RunningNodes nodes)
{
    [Fact]
    public async Task Running_nodes_report_the_released_metrics()
    {
        // Windows has no file descriptors.
        string[] absent = OperatingSystem.IsWindows() ? ["metric process_max_fds gauge", "metric process_open_fds gauge"] : [];
        ReleasedItems.AssertNoneIsLost(ReleasedItems.OfKind("metric", "instrument").Except(absent).Except(await ListAsync()));
    }

    [Fact]
    public async Task New_metrics_are_recorded() => ReleasedItems.AssertAreRecorded(await ListAsync());

    [Theory]
    [InlineData(0, "{code=OK}", "{error=NoSpace}", "{code=Ok}", "{error=DiskNearlyFull}")]
    [InlineData(2, "{code=Ok}", "{error=DiskNearlyFull}", "{code=OK}", "{error=NoSpace}")]
    public async Task Each_command_reports_only_the_label_values_of_its_release(
        int node, string code, string error, string otherCode, string otherError)
    {
        var labels = (await ScrapeAsync(nodes.Addresses[node])).Select(item => item.Split(' ')[^1]);

        labels.Intersect([code, error, otherCode, otherError]).ShouldBe([code, error], ignoreOrder: true);
    }

    private static async Task<string[]> ScrapeAsync(string address)
    {
        using var probe = new RouteProbe(address);
        (await probe.IsServedAsync("route gRPC /etcdserverpb.Maintenance/Status")).ShouldBeTrue();

        // This call fails, which gives the label a second kind of value.
        (await probe.IsServedAsync("route gRPC /etcdserverpb.KV/Range")).ShouldBeTrue();
        string[] items = [];

        // A call is counted after its response is sent.
        await Eventually.ShouldBeAsync(
            async () =>
            {
                items = [.. PrometheusItems.List(await probe.GetAsync("/metrics"))];
                return items.Contains("metric actorquorum_server_requests_total {api=grpc}")
                    && items.Contains("metric actorquorum_server_requests_total {code}");
            },
            $"{address} counts a gRPC call in actorquorum_server_requests_total");
        return items;
    }

    private async Task<string[]> ListAsync()
    {
        await Eventually.ShouldBeAsync(
            () => nodes.Instruments.List().Contains("instrument actorquorum.peer.round_trip.duration {peer}"),
            "the leader reports actorquorum.peer.round_trip.duration");
        var pages = await Task.WhenAll(nodes.Addresses.Select(ScrapeAsync));
        return [.. pages.SelectMany(items => items), .. nodes.Instruments.List()];
    }
}
