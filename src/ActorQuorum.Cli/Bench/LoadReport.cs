using System.Text.Json.Nodes;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using Spectre.Console;

namespace ActorQuorum.Cli.Bench;

/// <summary>
/// Prints the throughput, latency percentiles and errors of an <c>aq bench</c> run as a table, as plain lines or as JSON.
/// </summary>
internal static class LoadReport
{
    private static readonly (string Name, double Share)[] Percentiles = [("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("p99.9", 0.999)];

    public static void Print(LoadResult result, OutputFormat format)
    {
        if (format == OutputFormat.Json) PrintJson(result);
        else if (format == OutputFormat.Table) PrintTable(result);
        else PrintLines(result);
    }

    public static string FormatTime(long microseconds) => microseconds switch
    {
        < 1_000 => $"{microseconds} µs",
        < 10_000 => $"{microseconds / 1e3:0.00} ms",
        < 100_000 => $"{microseconds / 1e3:0.0} ms",
        < 1_000_000 => $"{microseconds / 1e3:0} ms",
        _ => $"{microseconds / 1e6:0.00} s",
    };

    private static IEnumerable<(string Name, LatencyHistogram Latencies)> Rows(LoadResult result)
    {
        var puts = result.Counts.GetLatencies(LoadKind.Put);
        var gets = result.Counts.GetLatencies(LoadKind.Get);
        if (result.Plan.ReadFraction < 1) yield return ("put", puts);
        if (result.Plan.ReadFraction > 0) yield return ("get", gets);
        if (result.Plan.ReadFraction is > 0 and < 1) yield return ("both", result.Counts.GetAllLatencies());
    }

    private static void PrintTable(LoadResult result)
    {
        var plan = result.Plan;
        Console.WriteLine($"{plan.Clients} clients over {result.OpenConnections} open connections to {string.Join(", ", plan.Endpoints)}; "
            + $"values of {plan.ValueBytes} bytes, {plan.Keys:N0} keys, {result.Elapsed.TotalSeconds:0.0} s");
        var table = Tables.Create(["", "requests", "per second", .. Percentiles.Select(percentile => percentile.Name), "max", "mean"]);
        for (var column = 1; column < table.Columns.Count; column++) table.Columns[column].RightAligned();
        foreach (var (name, latencies) in Rows(result))
        {
            table.AddRow(
            [
                name, Show.Count(latencies.Count), Show.Count((long)Rate(latencies, result)),
                .. Percentiles.Select(percentile => FormatTime(latencies.Percentile(percentile.Share))),
                FormatTime(latencies.MaxMicroseconds),
                FormatTime((long)latencies.MeanMicroseconds),
            ]);
        }

        Tables.Print(table);
        PrintErrors(result.Counts);
    }

    private static void PrintErrors(LoadCounts counts)
    {
        Console.WriteLine(
            $"{Show.Count(counts.Errors)} errors"
            + (counts.NotFound > 0 ? $", {Show.Count(counts.NotFound)} keys not found" : "")
            + (counts.PendingAtEnd > 0 ? $", {Show.Count(counts.PendingAtEnd)} requests still pending at the end" : ""));
        foreach (var (reason, count) in counts.Reasons) Console.WriteLine($"  {Show.Count(count)} x {reason}");
    }

    private static void PrintLines(LoadResult result)
    {
        foreach (var (name, latencies) in Rows(result))
        {
            Console.WriteLine($"{name}.requests: {latencies.Count}");
            Console.WriteLine($"{name}.per-second: {Rate(latencies, result):0.0}");
            foreach (var (percentile, fraction) in Percentiles)
                Console.WriteLine($"{name}.{percentile}-ms: {latencies.Percentile(fraction) / 1e3:0.000}");
            Console.WriteLine($"{name}.max-ms: {latencies.MaxMicroseconds / 1e3:0.000}");
            Console.WriteLine($"{name}.mean-ms: {latencies.MeanMicroseconds / 1e3:0.000}");
        }

        Console.WriteLine($"errors: {result.Counts.Errors}");
        Console.WriteLine($"not-found: {result.Counts.NotFound}");
        Console.WriteLine($"unanswered: {result.Counts.PendingAtEnd}");
        Console.WriteLine($"connections: {result.OpenConnections}");
    }

    private static void PrintJson(LoadResult result)
    {
        var plan = result.Plan;
        var json = new JsonObject
        {
            ["kind"] = plan.Kind,
            ["endpoints"] = plan.Endpoints.ToJson(),
            ["clients"] = plan.Clients,
            ["connections"] = result.OpenConnections,
            ["value_bytes"] = plan.ValueBytes,
            ["keys"] = plan.Keys,
            ["serializable"] = plan.IsSerializable,
            ["seconds"] = Math.Round(result.Elapsed.TotalSeconds, 3),
            ["errors"] = result.Counts.Errors,
            ["not_found"] = result.Counts.NotFound,
            ["unanswered"] = result.Counts.PendingAtEnd,
        };
        foreach (var (name, latencies) in Rows(result)) json[name] = ToJson(latencies, Rate(latencies, result));
        json["reasons"] = result.Counts.Reasons.ToJson(reason => new JsonObject { ["reason"] = reason.Key, ["count"] = reason.Value });
        JsonOutput.Print(json);
    }

    private static JsonObject ToJson(LatencyHistogram latencies, double rate)
    {
        var json = new JsonObject { ["requests"] = latencies.Count, ["per_second"] = Math.Round(rate, 1) };
        foreach (var (name, fraction) in Percentiles) json[name.Replace('.', '_') + "_ms"] = latencies.Percentile(fraction) / 1e3;
        json["max_ms"] = latencies.MaxMicroseconds / 1e3;
        json["mean_ms"] = Math.Round(latencies.MeanMicroseconds / 1e3, 3);
        return json;
    }

    private static double Rate(LatencyHistogram latencies, LoadResult result) =>
        latencies.Count / Math.Max(0.001, result.Elapsed.TotalSeconds);
}
