using System.CommandLine;
using System.Text;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client.Calls;
using ActorQuorum.Server.Http;
using Grpc.Core;
using Grpc.Health.V1;
using Spectre.Console;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary><c>health</c>: a probe for supervisors and for container images without curl.</summary>
internal static class HealthCommand
{
    public static Command Build()
    {
        var client = new ClientOptions(OutputFormat.Simple);
        var live = new Option<bool>("--live") { Description = "Check only that the node works, even if it has no quorum." };
        var command = new DocumentedCommand(
            "health",
            "Checks that each endpoint is ready to serve clients. Exits with 0 if all are, and with 1 otherwise. It needs no login.",
            "aq health",
            "aq health --live --endpoints 127.0.0.1:2391 --timeout 2s")
        {
            live,
        };
        client.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            using var etcd = client.Connect(parsed);
            var isLive = parsed.GetValue(live);
            var results = await Task.WhenAll(etcd.Endpoints.Select(async endpoint =>
                new Result(endpoint.Address, await CheckAsync(endpoint, isLive, client.Timeout(parsed)))));
            Print(results, isLive ? "live" : "ready", client.Format(parsed));

            // Every failure has the code 1, because Docker reserves other codes.
            return Array.TrueForAll(results, result => result.Problem is null) ? ExitCode.Ok : ExitCode.Failed;
        });
        return command;
    }

    /// <summary>Returns the problem, or null.</summary>
    private static async Task<string?> CheckAsync(Endpoint endpoint, bool isLive, TimeSpan timeout)
    {
        // The empty name means readiness, and etcd knows it too.
        var request = new HealthCheckRequest { Service = isLive ? HealthService.Liveness : "" };
        try
        {
            using var call = new Health.HealthClient(endpoint.Calls).CheckAsync(request, deadline: DateTime.UtcNow + timeout);
            return (await call).Status == HealthCheckResponse.Types.ServingStatus.Serving ? null
                : call.GetTrailers().GetValueBytes(HealthService.ProblemTrailer) is { } problem ? Encoding.UTF8.GetString(problem)
                : "it is not serving";
        }
        catch (RpcException e)
        {
            return e.StatusCode switch
            {
                StatusCode.DeadlineExceeded => $"no answer in {timeout.TotalSeconds:0.#} s",
                StatusCode.Unimplemented or StatusCode.NotFound => "the server does not have this check; use `aq status`",
                _ => endpoint.TranslateException(e).Message,
            };
        }
    }

    private static void Print(Result[] results, string state, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(json => json.WriteObjects(results, result =>
            {
                json.WriteString("endpoint", result.Address);
                json.WriteBoolean("health", result.Problem is null);
                if (result.Problem is not null) json.WriteString("error", result.Problem);
            }));
        }
        else if (format == OutputFormat.Table)
        {
            var table = Tables.Create("endpoint", state, "problem");
            foreach (var (address, problem) in results)
                table.AddRow(Markup.Escape(address), problem is null ? "yes" : "no", Markup.Escape(problem ?? ""));
            Tables.Print(table);
        }
        else
        {
            foreach (var (address, problem) in results)
                Console.WriteLine(problem is null ? $"{address} is {state}" : $"{address} is not {state}: {problem}");
        }
    }

    private sealed record Result(string Address, string? Problem);
}
