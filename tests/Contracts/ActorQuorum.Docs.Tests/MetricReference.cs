using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Server.Metrics;
using ActorQuorum.Voting;

namespace ActorQuorum.Docs.Tests;

/// <summary>Describes the metrics in Markdown. It creates the instruments but never reads their values, so it needs no node.</summary>
internal static class MetricReference
{
    public static IEnumerable<string> Write()
    {
        ConcurrentQueue<Instrument> published = [];
        using var listener = new MeterListener { InstrumentPublished = (instrument, _) => published.Enqueue(instrument) };
        listener.Start();
        using var node = new RaftInstruments("node", "n1", new(), () => throw new NotSupportedException());
        using var voting = new VotingInstruments("voting", new(new(default, "n1", "localhost", 1, 0)), new());
        using var server = new ServerInstruments("server", "n1", new(1));
        server.ObserveConnections(() => 0);
        var scopes = published.Where(instrument => instrument.Meter.Scope is string)
            .ToLookup(instrument => instrument.Meter.Scope, instrument => new MetricFamily(instrument).Snapshot());
        MetricFamilySnapshot[] served = [.. scopes["node"], .. scopes["server"]];
        var derived = EtcdSeries.Derive(served, []).Concat(GrpcSeries.Derive(served, [])).Concat(ProcessSeries.Measure(new(1, () => 0)));
        return
        [
            Table("The node and its server", served, "instrument | Prometheus", f => $"`{f.Name}` | `{PrometheusText.GetName(f)}`"),
            Table("A node of the broadcast election", scopes["voting"], "instrument", f => $"`{f.Name}`"),
            Table("Series with etcd's names", derived, "Prometheus", f => $"`{PrometheusText.GetName(f)}`"),
        ];
    }

    private static string Table(string title, IEnumerable<MetricFamilySnapshot> all, string head, Func<MetricFamilySnapshot, string> names)
    {
        var rule = string.Concat(Enumerable.Repeat("| --- ", head.Split('|').Length + 4));
        var rows =
            from family in all
            let text = family.Description.Split(" Tags: ")
            let tags = text.Length > 1 ? $"`{text[1].TrimEnd('.').Replace(", ", "`, `", StringComparison.Ordinal)}`" : ""
            let unit = family.Unit.Length > 0 ? $"`{family.Unit.Trim('{', '}')}`" : ""
            select $"| {names(family)} | {family.Kind.ToString().ToLowerInvariant()} | {unit} | {tags} | {text[0]} |\n";
        return $"## {title}\n\n| {head} | kind | unit | tags | meaning |\n{rule}|\n{string.Concat(rows)}";
    }
}
