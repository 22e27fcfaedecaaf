using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Tests.Node.Instances;

/// <summary>Lists the metrics in docs/reference/metrics.md and the metrics of a running node in a comparable form.</summary>
internal static class DocumentedInstruments
{
    public static IEnumerable<(string Name, string Unit)> FromSection(string heading) =>
        File.ReadLines(Path.Combine(Repository.Root, "docs", "reference", "metrics.md"))
            .SkipWhile(line => line != heading).Skip(1).TakeWhile(line => !line.StartsWith("## ", StringComparison.Ordinal))
            .Where(line => line.StartsWith("| `actorquorum.", StringComparison.Ordinal))
            .Select(line => line.Split('|').Select(cell => cell.Trim().Trim('`')).ToArray())
            .Select(cells => (cells[1], cells[3])).Order();

    public static IEnumerable<(string Name, string Unit)> FromReader(MetricReader reader) =>
        reader.Collect().Select(family => (family.Name, family.Unit.Trim('{', '}'))).Order();
}
