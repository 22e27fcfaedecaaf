using System.Globalization;
using System.Text;
using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Server.Metrics;

/// <summary>
/// Writes metrics in Prometheus's text format, version 0.0.4. OpenTelemetry's Prometheus exporter is not used, because it is still a
/// prerelease, and a stable package cannot depend on a prerelease.
/// </summary>
internal static class PrometheusText
{
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    public static string Write(IEnumerable<MetricFamilySnapshot> families)
    {
        var text = new StringBuilder();
        foreach (var family in families) WriteFamily(family, text);
        return text.ToString();
    }

    /// <summary>
    /// Converts the name of an instrument: underscores instead of dots, the unit in words, and <c>_total</c> for counters.
    /// </summary>
    public static string GetName(MetricFamilySnapshot family)
    {
        var unit = family.Unit switch
        {
            "s" => "_seconds",
            "By" => "_bytes",
            _ => "",
        };
        var total = family.Kind == MetricKind.Counter ? "_total" : "";
        return string.Concat(family.Name.Select(c => char.IsAsciiLetterOrDigit(c) ? c : '_')) + unit + total;
    }

    private static void WriteFamily(MetricFamilySnapshot family, StringBuilder text)
    {
        var name = GetName(family);
        var type = family.Kind.ToString().ToLowerInvariant();
        text.Append(CultureInfo.InvariantCulture, $"# HELP {name} {Escape(family.Description)}\n");
        text.Append(CultureInfo.InvariantCulture, $"# TYPE {name} {type}\n");
        foreach (var series in family.Series)
        {
            if (family.Kind == MetricKind.Histogram)
            {
                WriteHistogram(name, family.Bounds, series, text);
            }
            else
            {
                WriteSample(name, series.Tags, series.Value, text);
            }
        }
    }

    /// <summary>Prometheus buckets are cumulative.</summary>
    private static void WriteHistogram(string name, IReadOnlyList<double> bounds, MetricSeriesSnapshot series, StringBuilder text)
    {
        long cumulative = 0;
        for (var i = 0; i < series.Buckets.Count; i++)
        {
            cumulative += series.Buckets[i];
            var bound = i < bounds.Count ? FormatNumber(bounds[i]) : "+Inf";
            WriteSample(name + "_bucket", [.. series.Tags, new("le", bound)], cumulative, text);
        }

        WriteSample(name + "_sum", series.Tags, series.Sum, text);
        WriteSample(name + "_count", series.Tags, series.Count, text);
    }

    private static void WriteSample(string name, IReadOnlyList<KeyValuePair<string, object?>> tags, double value, StringBuilder text)
    {
        var labels = tags.Select(tag => FormatLabel(tag.Key, Convert.ToString(tag.Value, CultureInfo.InvariantCulture) ?? ""));
        text.Append(name);
        if (tags.Count > 0) text.Append('{').AppendJoin(',', labels).Append('}');
        text.Append(' ').Append(FormatNumber(value)).Append('\n');
    }

    private static string FormatLabel(string key, string value) =>
        key + "=\"" + Escape(value).Replace("\"", "\\\"", StringComparison.Ordinal) + "\"";

    private static string Escape(string text) =>
        text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);

    private static string FormatNumber(double value) =>
        double.IsPositiveInfinity(value) ? "+Inf"
        : double.IsNegativeInfinity(value) ? "-Inf"
        : value.ToString("R", CultureInfo.InvariantCulture);
}
