using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace ActorQuorum.EndToEnd.Tests.Releases.Api;

/// <summary>Lists the .NET instruments in this process, with the names of the tags that they have reported.</summary>
internal sealed class InstrumentItems : IDisposable
{
    private readonly ConcurrentDictionary<string, bool> _items = new();
    private readonly MeterListener _listener = new();

    public InstrumentItems()
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (!instrument.Meter.Name.StartsWith("ActorQuorum", StringComparison.Ordinal)) return;
            _items[$"instrument {instrument.Name} in {instrument.Meter.Name}, unit {instrument.Unit}"] = true;
            listener.EnableMeasurementEvents(instrument);
        };
        _listener.SetMeasurementEventCallback<long>((instrument, _, tags, _) => Add(instrument, tags));
        _listener.SetMeasurementEventCallback<double>((instrument, _, tags, _) => Add(instrument, tags));
        _listener.Start();
    }

    public IEnumerable<string> List()
    {
        _listener.RecordObservableInstruments();
        return _items.Keys;
    }

    public void Dispose() => _listener.Dispose();

    private void Add(Instrument instrument, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        // The broadcast election has no /metrics page, so the values of its tags are listed here.
        var hasPage = !instrument.Name.StartsWith("actorquorum.discovery.", StringComparison.Ordinal);
        foreach (var (key, value) in tags) _items[$"instrument {instrument.Name} {{{key}{(hasPage ? "" : $"={value}")}}}"] = true;
    }
}
