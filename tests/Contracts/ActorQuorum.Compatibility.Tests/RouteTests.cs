using System.Reflection;
using ActorQuorum.Compatibility.Tests.Items;
using ActorQuorum.Server;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Http;
using Google.Protobuf.Reflection;

namespace ActorQuorum.Compatibility.Tests;

[Collection(nameof(RunningNodes))]
public sealed class RouteTests(RunningNodes nodes)
{
    private static readonly MethodDescriptor[] s_methods =
        [.. new[] { typeof(EtcdServer).Assembly, Assembly.Load("ActorQuorum.Services") }.SelectMany(ProtobufItems.FindMethods)];

    [Fact]
    public async Task A_running_node_serves_the_released_routes()
    {
        var released = ReleasedItems.OfKind("route");

        ReleasedItems.AssertNoneIsLost(released.Except(await FindServedAsync(released)));
    }

    [Fact]
    public void Released_fields_keep_their_names_numbers_and_types() =>
        ReleasedItems.AssertNoneIsLost(ReleasedItems.OfKind("field").Except(ProtobufItems.ListFields(s_methods)));

    [Fact]
    public async Task New_routes_and_fields_are_recorded()
    {
        string[] declared =
        [
            .. s_methods.Select(ToItem),
            .. GatewayRoutes.Paths.Select(path => $"route POST {path}"),
            .. MonitorPages.Paths.Select(path => $"route GET {path}"),
        ];

        var added = await FindServedAsync(declared.Except(ReleasedItems.All));

        var served = s_methods.Where(method => ReleasedItems.All.Contains(ToItem(method)) || added.Contains(ToItem(method)));
        ReleasedItems.AssertAreRecorded([.. added, .. ProtobufItems.ListFields(served)]);
    }

    [Theory]
    [InlineData("route GET /no-such-page")]
    [InlineData("route GET /v3/kv/range")]
    [InlineData("route POST /v3/kv/no-such-method")]
    [InlineData("route gRPC /etcdserverpb.KV/NoSuchMethod")]
    [InlineData("route gRPC /nosuch.Service/Range")]
    public async Task The_probe_detects_a_missing_route(string route) => (await FindServedAsync([route])).ShouldBeEmpty();

    private static string ToItem(MethodDescriptor method) => $"route gRPC {ProtobufItems.GetPath(method)}";

    private async Task<string[]> FindServedAsync(IEnumerable<string> routes)
    {
        using var probe = new RouteProbe(nodes.Addresses[0]);
        var answers = await Task.WhenAll(routes.Select(async route => (Route: route, IsServed: await probe.IsServedAsync(route))));
        return [.. answers.Where(answer => answer.IsServed).Select(answer => answer.Route)];
    }
}
