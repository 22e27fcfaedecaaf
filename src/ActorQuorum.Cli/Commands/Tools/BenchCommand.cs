using System.CommandLine;
using System.Runtime.InteropServices;
using ActorQuorum.Cli.Bench;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client.Transport;

namespace ActorQuorum.Cli.Commands.Tools;

/// <summary><c>bench</c>: measures the throughput and latency of any etcd-compatible cluster.</summary>
internal static class BenchCommand
{
    private const string BenchNamespace = "bench";
    private const int MaxConnections = 16;
    private static readonly TimeSpan LoginTimeout = TimeSpan.FromSeconds(10);

    private static readonly Argument<string> Kind = new("KIND") { Description = "The workload: put, get or mixed." };
    private static readonly Option<int> Clients = Number("--clients", "The number of concurrent requests.", 64);
    private static readonly Option<int?> Connections = new("--connections")
    {
        Description = $"The number of connections, spread over the endpoints [default: as many as clients, at most {MaxConnections}].",
        HelpName = "N",
    };

    private static readonly DurationOption Duration =
        new("--seconds", "How long to measure", TimeSpan.FromSeconds(10), TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(24));

    private static readonly DurationOption Warmup =
        new("--warmup", "How long to warm up before the measurement", TimeSpan.FromSeconds(2), TimeSpan.Zero);

    private static readonly Option<int> ValueBytes = Number("--value-bytes", "The size of each value, in bytes.", 100);
    private static readonly Option<int> Keys =
        Number("--keys", "The number of different keys. The get and mixed benchmarks write them first.", 10_000);
    private static readonly Option<int> Reads = Number("--reads", "The percentage of gets in a mixed benchmark.", 50);
    private static readonly Option<bool> Serializable = new("--serializable")
    {
        Description = "Use serializable reads, which each node serves from its local state without asking the leader.",
    };
    private static readonly OutputOption Output = new(OutputFormat.Table);
    private static readonly EndpointOptions Endpoints = new("The nodes' client addresses. All of them are used");
    private static readonly Option<string?> User = ClientOptions.UserOption();

    public static Command Build()
    {
        Kind.AcceptOnlyFromAmong("put", "get", "mixed");
        var command = new DocumentedCommand(
            "bench",
            "Measures the throughput and latency of a cluster. Each client sends its next request when it has received the previous "
            + "response.",
            "aq bench put --clients 64 --seconds 10",
            "aq bench get --clients 256 --serializable",
            "aq bench mixed --reads 90 --value-bytes 1000 -o json",
            "aq bench put --endpoints 127.0.0.1:2379     # any etcd-compatible server",
            $"aq del \"\" --prefix --namespace {BenchNamespace}       # deletes the keys of the benchmark")
        {
            Kind, Clients, Connections, Duration, Warmup, ValueBytes, Keys, Reads, Serializable, Output, User, Endpoints,
        };
        command.SetAction(async (parsed, _) =>
        {
            var plan = CreatePlan(parsed);
            var result = await RunAsync(plan with { Token = await GetTokenAsync(parsed, plan.Tls) });
            if (result.Counts.GetAllLatencies().Count > 0)
            {
                LoadReport.Print(result, Output.GetValue(parsed));
                return;
            }

            var reason = result.Counts.Reasons is [var mostFrequent, ..] ? mostFrequent.Key : "no response";
            throw new CommandFailedException(
                ExitCode.NoQuorum, $"no request succeeded: {reason}. Run `aq status` and check --endpoints.");
        });
        return command;
    }

    /// <summary>Runs the benchmark. The first Ctrl-C ends the measurement early, and a second Ctrl-C terminates the process.</summary>
    private static async Task<LoadResult> RunAsync(LoadPlan plan)
    {
        using var stop = new CancellationTokenSource();
        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = !stop.IsCancellationRequested;
            stop.Cancel();
        }

        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        try
        {
            return await new LoadRun(plan, new(Console.Error, isShown: !Console.IsErrorRedirected)).RunAsync(stop.Token);
        }
        catch (OperationCanceledException e) when (stop.IsCancellationRequested)
        {
            throw new CommandFailedException("stopped before anything was measured.", e);
        }
    }

    private static async Task<string?> GetTokenAsync(ParseResult parsed, TlsClient? tls)
    {
        if (ClientOptions.GetLogin(parsed.GetValue(User)) is not { } login) return null;
        using var etcd = new EtcdClient(Endpoints.GetEndpoints(parsed), LoginTimeout, login, tls);
        return await etcd.LogInAsync();
    }

    private static LoadPlan CreatePlan(ParseResult parsed)
    {
        var kind = parsed.GetRequiredValue(Kind);
        var clients = InRange(parsed, Clients, 1, 10_000);
        var connections = parsed.GetValue(Connections) ?? Math.Min(clients, MaxConnections);
        return new()
        {
            Kind = kind,
            Endpoints = Endpoints.GetEndpoints(parsed),
            Tls = Endpoints.LoadTls(parsed),
            Keyspace = Keyspace.Named(BenchNamespace),
            Clients = clients,
            Connections = NumberRange.Check("--connections", connections, 1, clients),
            Warmup = Warmup.GetValue(parsed),
            Duration = Duration.GetValue(parsed),
            ValueBytes = InRange(parsed, ValueBytes, 0, 1 << 20),
            Keys = InRange(parsed, Keys, 1, 10_000_000),
            ReadFraction = kind switch { "put" => 0, "get" => 1, _ => InRange(parsed, Reads, 1, 99) / 100.0 },
            IsSerializable = parsed.GetValue(Serializable),
        };
    }

    private static Option<int> Number(string name, string description, int defaultValue) =>
        new(name) { Description = description, HelpName = "N", DefaultValueFactory = _ => defaultValue };

    private static int InRange(ParseResult parsed, Option<int> option, int min, int max) =>
        NumberRange.Check(option.Name, parsed.GetRequiredValue(option), min, max);
}
