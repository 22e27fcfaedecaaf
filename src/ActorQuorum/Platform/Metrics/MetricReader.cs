using System.Diagnostics.Metrics;

namespace ActorQuorum.Platform.Metrics;

/// <summary>
/// Collects the current values of one node's System.Diagnostics.Metrics instruments, for example for the server's Prometheus endpoint. It
/// ignores meters with another scope, which belong to other nodes.
/// </summary>
internal sealed class MetricReader : IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly Lock _gate = new();
    private readonly Lock _collectLock = new();
    private readonly Dictionary<Instrument, MetricFamily> _families = [];

    public MetricReader(object scope)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (!ReferenceEquals(instrument.Meter.Scope, scope)) return;
            var family = new MetricFamily(instrument);
            lock (_gate) _families.Add(instrument, family);
            listener.EnableMeasurementEvents(instrument, family);
        };
        _listener.MeasurementsCompleted = (instrument, _) =>
        {
            lock (_gate) _families.Remove(instrument);
        };
        _listener.SetMeasurementEventCallback<long>(static (_, value, tags, family) => ((MetricFamily)family!).Record(value, tags));
        _listener.SetMeasurementEventCallback<double>(static (_, value, tags, family) => ((MetricFamily)family!).Record(value, tags));
        _listener.Start();
    }

    /// <summary>Computes further families from the collected ones.</summary>
    public Func<IReadOnlyList<MetricFamilySnapshot>, IEnumerable<MetricFamilySnapshot>> Derive { get; init; } = _ => [];

    /// <summary>
    /// Returns all current values, sorted by name. Only one collection runs at a time, because each one clears the observed values first.
    /// </summary>
    public IReadOnlyList<MetricFamilySnapshot> Collect()
    {
        using var collecting = _collectLock.EnterScope();
        MetricFamily[] families;
        lock (_gate) families = [.. _families.Values];
        foreach (var family in families) family.BeginCollecting();
        _listener.RecordObservableInstruments();
        MetricFamilySnapshot[] collected = [.. families.Select(family => family.Snapshot())];
        return [.. collected.Concat(Derive(collected)).OrderBy(family => family.Name, StringComparer.Ordinal)];
    }

    public void Dispose() => _listener.Dispose();
}
