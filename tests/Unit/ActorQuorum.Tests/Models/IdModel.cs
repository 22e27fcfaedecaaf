using ActorQuorum.Journals;

namespace ActorQuorum.Tests.Models;

/// <summary>The events and snapshots that an ID must have. A state is the text of all its events.</summary>
internal sealed class IdModel(string name)
{
    public string Name => name;

    public List<StoredEvent> Events { get; } = [];

    public SortedDictionary<int, string> Snapshots { get; } = [];

    public int DeletedTo { get; set; }

    public IEnumerable<StoredEvent> Stored => Events.Skip(DeletedTo);

    public int NewestSnapshot => Snapshots.Keys.LastOrDefault();

    public string State => Snapshots.Values.LastOrDefault() + Describe(Events.Skip(Math.Max(DeletedTo, NewestSnapshot)));

    public static string Describe(IEnumerable<StoredEvent> events) => string.Concat(events.Select(next =>
        $"{next.SequenceNr}:{new Bytes(next.Payload.Bytes)}{next.Manifest}{next.Payload.Manifest}{next.Payload.SerializerId}"
        + $"{string.Concat(next.Tags)} "));
}
