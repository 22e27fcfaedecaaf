using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Server.Metrics;

internal sealed class NodeMetrics : IDisposable
{
    private readonly OtlpExport? _export;

    public NodeMetrics(IQuorumNode node, MetricsOptions options, MemoryBudget budget)
    {
        var name = node.Status.Self.Name;
        Instruments = new ServerInstruments(node, name, budget);
        Reader = new MetricReader(node)
        {
            Derive = families =>
            [
                .. EtcdSeries.Derive(families, node.Status.Members), .. GrpcSeries.Derive(families, Instruments.Methods),
                .. ProcessSeries.Measure(),
            ],
        };
        _export = options.Otlp is { } otlp ? new OtlpExport(node, name, otlp) : null;
    }

    public ServerInstruments Instruments { get; }

    /// <summary>Collects the metrics for <c>/metrics</c>.</summary>
    public MetricReader Reader { get; }

    public void Dispose()
    {
        _export?.Dispose();
        Instruments.Dispose();
        Reader.Dispose();
    }
}
