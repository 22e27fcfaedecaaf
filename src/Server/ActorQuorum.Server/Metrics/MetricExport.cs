using ActorQuorum.Configuration;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using MetricReader = ActorQuorum.Platform.Metrics.MetricReader;

namespace ActorQuorum.Server.Metrics;

/// <summary>Publishes a node's metrics at <c>/metrics</c>, and over OTLP if a collector is configured.</summary>
internal sealed class MetricExport : IDisposable
{
    private readonly OtlpExport? _export;

    public MetricExport(IQuorumNode node, MetricsOptions options, MemoryBudget budget)
    {
        var name = node.Status.Self.Name;
        Instruments = new ServerInstruments(node, name, budget);
        Reader = new MetricReader(node)
        {
            Derive = families =>
            [
                .. EtcdSeries.Derive(families, node.Status.Members), .. GrpcSeries.Derive(families, Instruments.Methods),
                .. ProcessSeries.Measure(FileDescriptorBudget.Process),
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

/// <summary>Periodically exports one node's metrics to a collector over OTLP.</summary>
internal sealed class OtlpExport : IDisposable
{
    // An unreachable collector must not delay shutdown.
    private const int FlushMilliseconds = 200;

    private readonly MeterProvider _provider;

    public OtlpExport(object scope, string node, OtlpOptions options)
    {
        _provider = Sdk.CreateMeterProviderBuilder()
            .ConfigureResource(resource => resource.AddService("actorquorum", serviceInstanceId: node))
            .AddMeter(RaftInstruments.MeterName, ServerInstruments.MeterName)

            // Export only this node's meters. Other nodes in the same process have meters with the same names.
            .AddView(instrument => ReferenceEquals(instrument.Meter.Scope, scope) ? null : MetricStreamConfiguration.Drop)
            .AddOtlpExporter((exporter, reader) =>
            {
                exporter.Endpoint = options.Endpoint;
                exporter.Protocol = OtlpExportProtocol.HttpProtobuf;
                exporter.TimeoutMilliseconds = (int)options.Timeout.TotalMilliseconds;
                reader.PeriodicExportingMetricReaderOptions.ExportIntervalMilliseconds = (int)options.Interval.TotalMilliseconds;
                reader.PeriodicExportingMetricReaderOptions.ExportTimeoutMilliseconds = (int)options.Timeout.TotalMilliseconds;
            })
            .Build();
    }

    public void Dispose()
    {
        _provider.Shutdown(FlushMilliseconds);
        _provider.Dispose();
    }
}
