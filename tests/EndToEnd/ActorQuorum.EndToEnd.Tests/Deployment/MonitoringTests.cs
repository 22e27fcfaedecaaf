using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Deployment;

/// <summary>Checks the metrics of real nodes, and the alerts and the dashboard that use them.</summary>
public sealed partial class MonitoringTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>
{
    private const string Watch = "grpc_method=\"Watch\",grpc_service=\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"";

    private static IEnumerable<JsonNode> Alerts => ConfigFiles.ReadYaml("alerts.yml").Single().Items("groups/0/rules");

    private static IEnumerable<string> DashboardQueries => JsonNode.Parse(File.ReadAllText(ConfigFiles.GetPath("dashboard.json")))!
        .Items("panels").SelectMany(panel => panel.Items("targets")).Select(target => target.Text("expr"));

    [SkippableFact]
    public async Task Promtool_accepts_the_alerts_and_their_tests()
    {
        await ConfigFiles.StartTool("promtool", "check", "rules", ConfigFiles.GetPath("alerts.yml")).ShouldSucceedAsync();
        await ConfigFiles.StartTool("promtool", "test", "rules", ConfigFiles.GetPath("alerts.test.yml")).ShouldSucceedAsync();
        var tests = await File.ReadAllTextAsync(ConfigFiles.GetPath("alerts.test.yml"));
        foreach (var alert in Alerts) tests.ShouldContain($"alertname=\"{alert.Text("alert")}\"");
    }

    [SkippableFact]
    public async Task Promtool_accepts_the_queries_of_the_dashboard()
    {
        using var folder = new ScratchFolder();
        var rules = DashboardQueries.Select(
            (query, i) => $"  - record: q{i}\n    expr: '{query.Replace("$__rate_interval", "1m", StringComparison.Ordinal)}'\n");
        var file = folder.Write("queries.yml", "groups:\n- name: dashboard\n  rules:\n" + string.Concat(rules));

        await ConfigFiles.StartTool("promtool", "check", "rules", file).ShouldSucceedAsync();
    }

    [SkippableFact]
    public async Task Promtool_accepts_the_page()
    {
        var page = await ReadBusyLeaderAsync();
        var promtool = ConfigFiles.StartTool("promtool", "check", "metrics");
        promtool.Type(page.Text);
        promtool.CloseInput();

        await promtool.ShouldSucceedAsync();
    }

    [Fact]
    public async Task A_leader_has_every_series_of_the_alerts_the_dashboard_and_etcd()
    {
        var page = await ReadBusyLeaderAsync();
        var series = page.Samples.Select(line => line.Split('{', ' ')[0]).ToHashSet();
        var queries = DashboardQueries.Concat(Alerts.Select(alert => alert.Text("expr")));
        var used = queries.SelectMany(query => SeriesName().Matches(query)).Select(match => match.Value).ToHashSet();

        used.ShouldNotBeEmpty();
        used.Except(series).ShouldBeEmpty();
        page.Families.Where(name => !name.StartsWith("actorquorum_", StringComparison.Ordinal))
            .ShouldAllBe(name => series.Contains(name) || series.Contains(name + "_bucket"));
    }

    [Fact]
    public async Task The_series_count_the_bytes_of_a_write_through_a_follower()
    {
        var (leader, follower) = (await nodes.Cluster.LeaderAsync(), await nodes.Cluster.FollowerAsync());
        var status = (await leader.StatusAsync()).ShouldNotBeNull();
        var request = new PutRequest { Key = ByteString.CopyFromUtf8("large"), Value = ByteString.CopyFrom(new byte[300_000]) };
        var before = await MetricsPage.ReadAsync(follower);

        var put = await follower.PutAsync(request);
        var range = new RangeRequest { Key = request.Key };
        var found = await follower.RangeAsync(range);

        var after = await MetricsPage.WaitAsync(
            follower, "the calls are counted", page => page.Sum("grpc_server_started_total") == page.Sum("grpc_server_handled_total"));
        double Increase(string name, params string[] labels) => after.Sum(name, labels) - before.Sum(name, labels);
        Increase("etcd_network_client_grpc_received_bytes_total").ShouldBe(request.CalculateSize() + range.CalculateSize());
        Increase("etcd_network_client_grpc_sent_bytes_total").ShouldBe(put.CalculateSize() + found.CalculateSize());
        Increase("etcd_network_peer_sent_bytes_total", $"To=\"{status.Leader:x}\"").ShouldBeGreaterThan(300_000);
        Increase("etcd_network_peer_received_bytes_total", $"From=\"{status.Leader:x}\"").ShouldBeGreaterThan(300_000);
        Increase("etcd_mvcc_db_total_size_in_bytes").ShouldBeGreaterThan(300_000);
        Increase("grpc_server_handled_total", "grpc_code=\"OK\"", "grpc_method=\"Put\"").ShouldBe(1);
        Increase("grpc_server_handling_seconds_count", "grpc_method=\"Put\"").ShouldBe(1);
        after.Sum("etcd_server_proposals_applied_total").ShouldBeGreaterThan(status.RaftAppliedIndex);
        after.Sum("etcd_server_proposals_pending").ShouldBe(0);
        after.Sum("process_resident_memory_bytes").ShouldBeInRange(1e7, 1e10);
        Increase("process_start_time_seconds").ShouldBe(0);
    }

    [SkippableTheory]
    [InlineData("etcdctl", "--endpoints ADDRESS watch k")]
    [InlineData("curl", """--noproxy * -N ADDRESS/v3/watch -d {"create_request":{"key":"aw=="}}""")]
    public async Task A_watch_whose_client_dies_has_ended_without_a_failure(string client, string arguments)
    {
        var node = await nodes.Cluster.LeaderAsync();
        static double CountOpen(MetricsPage page) =>
            page.Sum("grpc_server_started_total", Watch) - page.Sum("grpc_server_handled_total", Watch);

        await using (ConfigFiles.StartTool(client, arguments.Replace("ADDRESS", node.ClientAddress, StringComparison.Ordinal).Split(' ')))
            await MetricsPage.WaitAsync(node, "the watch is open", page => CountOpen(page) == 1);

        var after = await MetricsPage.WaitAsync(node, "the watch has ended", page => CountOpen(page) == 0);
        string[] harmless = ["grpc_code=\"Canceled\"", "grpc_code=\"OK\""];
        harmless.Sum(code => after.Sum("grpc_server_handled_total", Watch, code)).ShouldBe(after.Sum("grpc_server_started_total", Watch));
    }

    [Fact]
    public async Task A_node_without_its_peers_reports_failed_sends_and_proposals()
    {
        await using var cluster = new RealCluster(3, "actorquorum.limits.request-timeout = 100ms");
        var node = cluster.Nodes[0];
        await cluster.StartAsync();

        // A node proposes nothing before it has caught up with a leader.
        await node.Process!.WaitForOutputAsync("has started and is serving reads");
        foreach (var peer in cluster.Nodes.Skip(1)) await peer.KillAsync();
        await Poll.UntilAsync("it has no leader", async () => await node.StatusAsync() is { Leader: 0 });
        using var caller = new WireCaller(node.ClientAddress);
        var key = ByteString.CopyFromUtf8("k");

        await caller.CallAsync("/etcdserverpb.KV/Put", new PutRequest { Key = key }, PutResponse.Parser);
        await caller.CallAsync("/etcdserverpb.KV/Range", new RangeRequest { Key = key }, RangeResponse.Parser);

        var page = await MetricsPage.WaitAsync(node, "sends fail", page => page.Sum("etcd_network_peer_sent_failures_total") > 0);
        page.Samples.ShouldContain("etcd_server_has_leader 0");
        page.Samples.ShouldContain("etcd_server_proposals_failed_total 1");
        page.Samples.ShouldContain("etcd_server_proposals_pending 0");
    }

    [GeneratedRegex(@"\b(actorquorum|etcd|grpc_server|process)_\w+")]
    private static partial Regex SeriesName();

    private async Task<MetricsPage> ReadBusyLeaderAsync()
    {
        var leader = await nodes.Cluster.LeaderAsync();
        await leader.PutAsync("k", "v");
        await leader.GetAsync("k");
        return await MetricsPage.WaitAsync(
            leader, "a round trip and a call are measured",
            page => page.Sum("etcd_network_peer_round_trip_time_seconds_count") > 0 && page.Sum("grpc_server_handling_seconds_count") > 0);
    }
}
