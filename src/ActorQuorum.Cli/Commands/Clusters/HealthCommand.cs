using System.CommandLine;
using System.Text.Json.Nodes;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary><c>aq health</c>: a liveness or readiness probe for process supervisors, and for container images that have no curl.</summary>
internal static class HealthCommand
{
    public static Command Build()
    {
        var live = new Option<bool>("--live") { Description = "Check only liveness, which does not require a quorum." };
        var ready = new Option<bool>("--ready")
        {
            Description = "Check only readiness, which succeeds even if the store is full. Use it for a probe that takes the node out of "
                + "service.",
        };
        var command = new DocumentedCommand(
            "health",
            "Checks that each endpoint is ready and that the cluster accepts writes. The command exits with 1 if a check fails, and does "
            + "not require a login.",
            "aq health",
            "aq health --live --endpoints 127.0.0.1:2391 --timeout 2s")
        {
            live, ready,
        };
        return command.WithClient(async (parsed, client) =>
        {
            var isLive = parsed.GetValue(live);
            var needsWrites = !isLive && !parsed.GetValue(ready);
            var results = await Task.WhenAll(client.Etcd.Endpoints.Select(async endpoint =>
            {
                var health = await NodeHealthResult.CheckAsync(endpoint, isLive, client.Timeout);
                return new Result(
                    endpoint.Address, needsWrites ? health with { Failure = health.Failure ?? health.WriteRejection } : health);
            }));
            Print(results, isLive ? "live" : "ready", client.Format);

            // Every failure exits with 1, because Docker reserves the other exit codes of a health check.
            return Array.TrueForAll(results, result => result.Health.Failure is null) ? ExitCode.Ok : ExitCode.Failed;
        });
    }

    private static void Print(Result[] results, string state, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(results, result =>
            {
                var json = new JsonObject { ["endpoint"] = result.Address, ["health"] = result.Health.Failure is null };
                if (result.Health.Failure is { } failure) json["error"] = failure;
                if (result.Health.Problems.Count > 0) json["problems"] = result.Health.Problems.ToJson();
                return json;
            });
            return;
        }

        if (format == OutputFormat.Table)
        {
            Tables.Print(
                ["endpoint", state, "problem"], results,
                result => [result.Address, result.Health.Failure is null ? "yes" : "no", result.Health.Failure ?? ""]);
        }
        else
        {
            foreach (var (address, health) in results)
            {
                var failure = health.Failure == health.WriteRejection ? "rejects writes" : $"is not {state}";
                TerminalText.WriteLine(health.Failure is null ? $"{address} is {state}" : $"{address} {failure}: {health.Failure}");
            }
        }

        // Print each problem once, because several members can report the same one. Skip problems that a failure above already quotes.
        foreach (var problem in results.SelectMany(result => result.Health.Problems).Distinct())
            if (!results.Any(result => result.Health.Failure?.Contains(problem) == true))
                TerminalText.WriteLine(problem);
    }

    private sealed record Result(string Address, NodeHealthResult Health);
}
