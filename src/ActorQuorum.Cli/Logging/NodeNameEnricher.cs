using Serilog.Core;
using Serilog.Events;

namespace ActorQuorum.Cli.Logging;

internal sealed class NodeNameEnricher(Func<string> name) : ILogEventEnricher
{
    private const string Property = "Node";

    public void Enrich(LogEvent logEvent, ILogEventPropertyFactory propertyFactory) =>
        logEvent.AddPropertyIfAbsent(new LogEventProperty(Property, new ScalarValue(name())));

    public static string Get(LogEvent logEvent) =>
        logEvent.Properties.TryGetValue(Property, out var value) && value is ScalarValue { Value: { } name } ? $"{name}" : "";
}
