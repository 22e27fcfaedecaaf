using System.Reflection;
using System.Text.Json;
using ActorQuorum.Cli;
using ActorQuorum.Cli.Simulations;
using ActorQuorum.Commands;
using ActorQuorum.Server;
using ActorQuorum.Server.Gateway;
using ActorQuorum.Server.Http;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Releases.Api;

/// <summary>Compares everything that scripts and other clients rely on with the last release (<see cref="ReleasedApi"/>).</summary>
[Collection(nameof(RunningNodes))]
public sealed class ReleasedApiTests(RunningNodes nodes)
{
    [Fact]
    public void Commands_arguments_and_options_exist() =>
        ReleasedApi.ShouldBeKept(["command", "argument", "option", "value"], CommandItems.List(CommandLine.Build()));

    [Fact]
    public void Fault_names_exist()
    {
        string[] groups = ["all", "none"];
        var voting = FaultNames.ParseVoting("all").Select(kind => JsonNamingPolicy.KebabCaseLower.ConvertName(kind.ToString()));

        ReleasedApi.ShouldBeKept(
            ["fault"],
            [
                .. FaultNames.All.Split(", ").Concat(groups).Select(name => $"fault raft {name}"),
                .. voting.Concat(groups).Select(name => $"fault constant {name}"),
            ]);
    }

    [Fact]
    public void Environment_variables_are_used()
    {
        var libraries = Repository.SourceProjects.Keys.Select(project => Path.Combine(AppContext.BaseDirectory, $"{project}.dll"));

        ReleasedApi.ShouldBeKept(["variable"], VariableItems.List(libraries.Where(File.Exists).Append(ChildProcess.Aq)));
    }

    [Fact]
    public void Settings_and_their_values_exist() => ReleasedApi.ShouldBeKept(
        ["setting"], SettingItems.List(Path.Combine(Repository.Root, "src/ActorQuorum/Configuration/reference.conf")));

    [Fact]
    public async Task Routes_are_served_and_their_fields_keep_their_names_numbers_and_types()
    {
        var methods = new[] { typeof(EtcdServer).Assembly, Assembly.Load("ActorQuorum.Services") }.SelectMany(ProtobufItems.FindMethods)
            .ToLookup(method => $"route gRPC {ProtobufItems.GetPath(method)}");

        // The released routes include the web page's, which no table declares.
        var served = await FindServedAsync(
        [
            .. methods.Select(method => method.Key),
            .. GatewayRoutes.Paths.Select(path => $"route POST {path}"),
            .. MonitorPages.Paths.Select(path => $"route GET {path}"),
            .. ReleasedApi.GetItems("route"),
        ]);

        ReleasedApi.ShouldBeKept(["route", "field"], [.. served, .. ProtobufItems.ListFields(served.SelectMany(route => methods[route]))]);
    }

    [Theory]
    [InlineData("route GET /no-such-page")]
    [InlineData("route GET /v3/kv/range")]
    [InlineData("route POST /v3/kv/no-such-method")]
    [InlineData("route gRPC /etcdserverpb.KV/NoSuchMethod")]
    [InlineData("route gRPC /nosuch.Service/Range")]
    public async Task The_probe_detects_a_missing_route(string route) => (await FindServedAsync([route])).ShouldBeEmpty();

    [Fact]
    public async Task Metrics_are_reported()
    {
        await Eventually.ShouldBeAsync(
            () => nodes.Instruments.List().Contains("instrument actorquorum.peer.round_trip.duration {peer}"),
            "the leader reports actorquorum.peer.round_trip.duration");
        var pages = await Task.WhenAll(nodes.Addresses.Select(ScrapeAsync));

        // Windows has no file descriptors.
        string[] exempt = OperatingSystem.IsWindows() ? ["metric process_max_fds gauge", "metric process_open_fds gauge"] : [];
        ReleasedApi.ShouldBeKept(["metric", "instrument"], [.. pages.SelectMany(items => items), .. nodes.Instruments.List(), .. exempt]);
    }

    /// <summary>A member of the last release could not apply a command that was added to a feature level that it supports.</summary>
    [Fact]
    public void Feature_levels_keep_their_commands()
    {
        var commands = CommandSet.Current;
        (int Level, string Item)[] current =
        [
            .. commands.Levels.Select(pair => Describe(pair.Value, $"command {(int)pair.Key}")),
            .. Enum.GetValues<AuthChange.Types.Kind>().Where(kind => kind != AuthChange.Types.Kind.Unknown).Select(kind => Describe(
                commands.GetLevel(CommandKind.Auth, new AuthChange { Kind = kind }.ToByteArray()), $"auth change {(int)kind}")),
        ];

        ReleasedApi.ShouldBeKept(["level"], current.Select(command => command.Item));
        current.Where(command => command.Level <= Release.Last.Level).Select(command => command.Item).Except(ReleasedApi.GetItems("level"))
            .ShouldBeEmpty("A new command needs a new feature level (docs/internals/state-machine.md).");

        static (int, string) Describe(int level, string command) => (level, $"level {level} has {command}");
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

    private async Task<string[]> FindServedAsync(IEnumerable<string> routes)
    {
        using var probe = new RouteProbe(nodes.Addresses[0]);
        var results = await Task.WhenAll(routes.Distinct().Select(async route => await probe.IsServedAsync(route) ? route : null));
        return [.. results.OfType<string>()];
    }
}
