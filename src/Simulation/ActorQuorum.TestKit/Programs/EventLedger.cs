using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Writing;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// The reference model of the simulated journal workloads: it records every journal event that a simulated application has written or
/// read, so that recoveries and projections can be checked against it. Each event carries a unique serial number in its timestamp field,
/// and events with even serial numbers are tagged.
/// </summary>
internal sealed class EventLedger(SplitMix64 random, string[] ids)
{
    public const string Tag = "even";

    private readonly Dictionary<(string Id, long SequenceNr), long> _serials = [];
    private readonly Dictionary<string, long> _deletedTo = [];
    private readonly List<(string Id, long To, long Head)> _deletes = [];

    /// <summary>The persistence IDs under test.</summary>
    public string[] Ids => ids;

    public long LastSerial { get; private set; }

    public int Count => _serials.Count;

    /// <summary>The events that have not been deleted, which every reader must therefore receive.</summary>
    public IEnumerable<(string Id, long SequenceNr, bool HasTag)> Kept => _serials
        .Where(pair => pair.Key.SequenceNr > GetDeletedTo(pair.Key.Id))
        .Select(pair => (pair.Key.Id, pair.Key.SequenceNr, pair.Value % 2 == 0));

    /// <summary>Fails the simulation with a violation of the named guarantee unless the condition holds.</summary>
    public static void Require(bool holds, string guarantee, FormattableString problem)
    {
        if (!holds) throw new GuaranteeViolationException(guarantee, FormattableString.Invariant(problem));
    }

    public string ChooseId() => random.Pick(Ids);

    /// <summary>Returns the known events of a persistence ID, including deleted events.</summary>
    public IEnumerable<(string Id, long SequenceNr)> GetEvents(string id) => _serials.Keys.Where(key => key.Id == id);

    public long GetHighest(string id) => GetEvents(id).Select(key => key.SequenceNr).DefaultIfEmpty().Max();

    public long GetDeletedTo(string id) => _deletedTo.GetValueOrDefault(id);

    /// <summary>Creates a write of one to three events after the sequence number <paramref name="highest"/>.</summary>
    public RecordWrite CreateWrite(string id, long highest, out StoredEvent[] events, byte[]? payload = null)
    {
        events = new StoredEvent[1 + random.Below(3)];
        for (var i = 0; i < events.Length; i++)
        {
            LastSerial++;
            events[i] = new(
                highest + i + 1, LastSerial, "", "", LastSerial % 2 == 0 ? [Tag] : [], new(0, "", payload ?? new byte[LastSerial % 90]));
        }

        var write = new RecordWrite(id, highest, default);
        write.Add(events, sizeBytes: 0);
        return write;
    }

    /// <summary>Records an event that was written or read, and checks that no different event has the same sequence number.</summary>
    public void Observe(string id, StoredEvent stored) => Require(
        _serials.TryAdd((id, stored.SequenceNr), stored.Timestamp) || _serials[(id, stored.SequenceNr)] == stored.Timestamp,
        "OneEventPerSequenceNumber", $"'{id}' has two different events with number {stored.SequenceNr}");

    /// <summary>
    /// Records that the events up to <paramref name="to"/> may be deleted from now on, by a writer whose highest sequence number is
    /// <paramref name="head"/>.
    /// </summary>
    public void BeginDelete(string id, long to, long head)
    {
        _deletedTo[id] = Math.Max(GetDeletedTo(id), to);
        _deletes.Add((id, to, head));
    }

    /// <summary>
    /// Whether the event was deleted by a writer whose highest known sequence number was at most <paramref name="head"/>.
    /// </summary>
    public bool WasDeleted(string id, long sequenceNr, long head) =>
        _deletes.Exists(delete => delete.Id == id && delete.To >= sequenceNr && delete.Head <= head);

    /// <summary>
    /// Recovers a persistence ID through the given callbacks, checks that the replay contains every undeleted event that was known when it
    /// began, and returns the highest sequence number.
    /// </summary>
    public async Task<long> RecoverAsync(
        string id, Func<Task<long>> readHighest, Func<KeyName, long, IAsyncEnumerable<List<StoredEvent>>> replay)
    {
        var known = GetHighest(id);
        var highest = await readHighest();
        Require(highest >= known, "RecoveriesMissNothing", $"'{id}' has event {known}, but a recovery ends at {highest}");
        var previous = 0L;
        await foreach (var page in replay(KeyName.Of(id), highest))
        {
            foreach (var stored in page)
            {
                RequireNoHole(id, previous, stored.SequenceNr);
                Observe(id, stored);
                previous = stored.SequenceNr;
            }
        }

        RequireNoHole(id, previous, highest + 1);
        return highest;
    }

    private void RequireNoHole(string id, long previous, long next) => Require(
        next == previous + 1 || (next > previous && next - 1 <= GetDeletedTo(id)),
        "RecoveriesMissNothing", $"a recovery of '{id}' goes from event {previous} to {next}");
}
