using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Writing;
using ActorQuorum.TestKit;

namespace ActorQuorum.Proofs.JournalClusters;

/// <summary>All events that any program has stored or read. Each has a serial number as its timestamp.</summary>
internal sealed class EventLedger(ClusterSet clusters)
{
    public const string Tag = "even";

    private readonly Dictionary<(string Id, long SequenceNr), long> _serials = [];
    private readonly Dictionary<string, long> _deletedTo = [];
    private readonly List<(string Id, long To, long Head)> _deletes = [];
    private long _serial;

    /// <summary>Each seed has other ids, and so other slices. One is so long that its name is a hash.</summary>
    public string[] Ids { get; } = [.. Enumerable.Range(0, 8).Select(i => $"{i}-{clusters.Random.Below(9999)}".PadRight(i == 7 ? 70 : 0))];

    public int Count => _serials.Count;

    /// <summary>The events that a reader must get.</summary>
    public IEnumerable<(string Id, long SequenceNr, bool HasTag)> Kept => _serials
        .Where(next => next.Key.SequenceNr > _deletedTo.GetValueOrDefault(next.Key.Id))
        .Select(next => (next.Key.Id, next.Key.SequenceNr, next.Value % 2 == 0));

    public static void Require(bool holds, string guarantee, FormattableString problem)
    {
        if (!holds) throw new GuaranteeViolationException(guarantee, FormattableString.Invariant(problem));
    }

    public string ChooseId() => Ids[clusters.Random.Below(Ids.Length)];

    public long GetHighest(string id) => _serials.Keys.Where(key => key.Id == id).Select(key => key.SequenceNr).DefaultIfEmpty().Max();

    public RecordWrite CreateWrite(string id, long highest, out StoredEvent[] events, byte[]? payload = null)
    {
        events = new StoredEvent[1 + clusters.Random.Below(3)];
        for (var i = 0; i < events.Length; i++)
        {
            _serial++;
            events[i] = new(highest + i + 1, _serial, "", "", _serial % 2 == 0 ? [Tag] : [], new(0, "", payload ?? new byte[_serial % 90]));
        }

        var write = new RecordWrite(id, highest, default);
        write.Add(events, sizeBytes: 0);
        return write;
    }

    public void Learn(string id, StoredEvent next) => Require(
        _serials.TryAdd((id, next.SequenceNr), next.Timestamp) || _serials[(id, next.SequenceNr)] == next.Timestamp,
        "OneEventPerSequenceNumber", $"'{id}' has two different events with number {next.SequenceNr}");

    public void BeginDelete(string id, long to, long head)
    {
        _deletedTo[id] = Math.Max(_deletedTo.GetValueOrDefault(id), to);
        _deletes.Add((id, to, head));
    }

    /// <summary>Whether a writer has deleted an event while it relied on no later head than this one.</summary>
    public bool WasDeleted(string id, long sequenceNr, long head) =>
        _deletes.Exists(delete => delete.Id == id && delete.To >= sequenceNr && delete.Head <= head);

    /// <summary>Returns the highest sequence number. The recovery must have every event that was known when it began.</summary>
    public async Task<long> RecoverAsync(
        string id, Func<Task<long>> readHighest, Func<KeyName, long, IAsyncEnumerable<List<StoredEvent>>> replay)
    {
        var known = GetHighest(id);
        var highest = await readHighest();
        Require(highest >= known, "RecoveriesMissNothing", $"'{id}' has event {known}, but a recovery ends at {highest}");
        var previous = 0L;
        await foreach (var page in replay(KeyName.Of(id), highest))
        {
            foreach (var next in page)
            {
                RequireNoHole(id, previous, next.SequenceNr);
                Learn(id, next);
                previous = next.SequenceNr;
            }
        }

        RequireNoHole(id, previous, highest + 1);
        return highest;
    }

    private void RequireNoHole(string id, long previous, long next) => Require(
        next == previous + 1 || (next > previous && next - 1 <= _deletedTo.GetValueOrDefault(id)),
        "RecoveriesMissNothing", $"a recovery of '{id}' goes from event {previous} to {next}");
}
