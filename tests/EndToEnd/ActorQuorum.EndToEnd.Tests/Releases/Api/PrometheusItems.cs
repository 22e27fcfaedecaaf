using System.Text.RegularExpressions;

namespace ActorQuorum.EndToEnd.Tests.Releases.Api;

/// <summary>Lists the metrics and labels in a response of <c>/metrics</c>.</summary>
internal static partial class PrometheusItems
{
    public static IEnumerable<string> List(string text) => text.Split('\n').SelectMany(line => line.Split(' ') switch
    {
        ["#", "TYPE", var name, var type] => [$"metric {name} {type}"],
        ["#", ..] => [],
        _ => Label().Matches(line).Select(label =>
            $"metric {line.Split('{')[0]} {FormatLabel(label.Groups["key"].Value, label.Groups["value"].Value)}"),
    });

    /// <summary>Leaves out the values that depend on the cluster or on the calls that it has served.</summary>
    private static string FormatLabel(string key, string value) =>
        key is "peer" or "node" or "method" or "le" or "From" or "To" or "grpc_service" or "grpc_method" or "grpc_type" or "grpc_code"
        || (key == "code" && value != "OK")
            ? $"{{{key}}}"
            : $"{{{key}={value}}}";

    [GeneratedRegex("""
        (?<key>\w+)="(?<value>[^"]*)"
        """)]
    private static partial Regex Label();
}
