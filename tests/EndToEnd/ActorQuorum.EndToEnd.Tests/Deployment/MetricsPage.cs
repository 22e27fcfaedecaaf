using System.Globalization;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Deployment;

/// <summary>One response of a node's <c>/metrics</c>.</summary>
internal sealed record MetricsPage(string Text)
{
    private static readonly HttpClient s_http = new(new SocketsHttpHandler { UseProxy = false });

    public IEnumerable<string> Samples => Text.Split('\n').Where(line => line.Length > 0 && line[0] != '#');

    public IEnumerable<string> Families =>
        Text.Split('\n').Where(line => line.StartsWith("# TYPE ", StringComparison.Ordinal)).Select(line => line.Split(' ')[2]);

    public static async Task<MetricsPage> ReadAsync(RealNode node) =>
        new(await s_http.GetStringAsync(new Uri($"http://{node.ClientAddress}/metrics")));

    /// <summary>Reads the page until it meets a condition. A call is counted only after its response is sent.</summary>
    public static Task<MetricsPage> WaitAsync(RealNode node, string what, Func<MetricsPage, bool> condition)
    {
        MetricsPage? last = null;
        return Poll.GetAsync(what, async () => condition(last = await ReadAsync(node)) ? last : null, () => last!.Text);
    }

    /// <summary>Adds up the series of a metric that have all the given labels, such as <c>To="1f"</c>.</summary>
    public double Sum(string name, params string[] labels) => Samples
        .Where(line => line.Split('{', ' ')[0] == name && labels.All(label => line.Contains(label, StringComparison.Ordinal)))
        .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
}
