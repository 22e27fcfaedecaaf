using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>An event. No other has its name, also after a restore or an erasure.</summary>
internal sealed record ModelEvent(string Id, long Number, string Name, string Tag)
{
    public bool Matches(string? tag) => tag is null || tag == Tag;
}

/// <summary>A journal on up to three clusters, and the list of the events that it must have.</summary>
internal sealed class ModelJournal
{
    private static readonly string[] s_names = ["first", "b", "c"];

    private readonly Random _random;
    private readonly PersistenceKeys _keys;
    private readonly JournalRouter _writer;
    private Dictionary<string, long> _heads = [];
    private int _written;
    private int _losses;
    private ulong _restores = 100;

    public ModelJournal(Random random, string prefix = "j")
    {
        _random = random;
        _keys = new(prefix);
        Ids = [.. Enumerable.Range(0, 8).Select(number => $"{number}-{random.Next(1000)}")];
        Clusters = [new(random, _keys, 1)];
        _writer = Connect(isReader: false);
    }

    public string[] Ids { get; }

    public List<WatchedCluster> Clusters { get; }

    public List<ModelEvent> Events { get; } = [];

    public int Requests => Clusters.Sum(cluster => cluster.Requests);

    public JournalRouter Connect(bool isReader = true) => new(
        new(
            new Dictionary<string, QuorumStore> { ["first"] = Clusters[0].Open(isReader) },
            cluster => Clusters[Array.IndexOf(s_names, cluster.Name)].Open(isReader)),
        _keys);

    /// <summary>Returns a reader that names all clusters, so it must search the map.</summary>
    public JournalRouter ConnectToAll() => new(
        new(
            Clusters.Index().ToDictionary(next => s_names[next.Index], next => next.Item.Open(isReader: true)),
            cluster => Clusters[Array.IndexOf(s_names, cluster.Name)].Open(isReader: true)),
        _keys);

    /// <summary>Stores one record. Each event has its name as its manifest.</summary>
    public async Task<List<ModelEvent>> WriteAsync(string? id = null, string? tag = null)
    {
        id ??= _random.Pick(Ids);
        var head = _heads.GetValueOrDefault(id);
        var events = Enumerable.Range(1, _random.Next(1, 4))
            .Select(next => new ModelEvent(id, head + next, $"e{++_written:0000}", tag ?? _random.Pick("t", "t", "u"))).ToList();
        var write = new RecordWrite(id, head, default);
        var now = Scheduler.UtcNow.Ticks;
        var writer = $"w{_losses}";
        write.Add([.. events.Select(next => new StoredEvent(next.Number, now, writer, next.Name, [next.Tag], new(4, "", [1])))], 0);
        await new MultiClusterWriter(_writer).WriteAsync(write);
        _heads[id] = events[^1].Number;
        Events.AddRange(events);
        return events;
    }

    public async Task DeleteToAsync(ModelEvent last)
    {
        await new IdDeleter(_writer, last.Id, actor: null).DeleteAsync(last.Number, mayExceed: null, default);
        Events.RemoveAll(next => next.Id == last.Id && next.Number <= last.Number);
    }

    public async Task EraseAsync(string id, JournalRouter? router = null)
    {
        await new IdEraser(router ?? _writer, id).EraseAsync(waitsForFiles: false, default);
        Events.RemoveAll(next => next.Id == id);
        _heads.Remove(id);
        _losses++;
    }

    public async Task GrowAsync()
    {
        if (s_names.ElementAtOrDefault(Clusters.Count) is not { } name) return;
        Clusters.Add(new(_random, _keys, (ulong)Clusters.Count + 1));
        await new JournalGrowth(Connect(isReader: false)) { FirstEndpoints = "first" }.AddAsync(name, name, null, default);
    }

    public void Cut(bool isCutOff) => Clusters.ForEach(cluster => cluster.Cut(isCutOff));

    /// <summary>Lets the readers see a record, and restores a backup from before it. They are cut off afterwards.</summary>
    public async Task<List<ModelEvent>> LoseAsync(string id)
    {
        var topology = await _writer.RequireAllAsync(default);
        var owner = topology.Clusters.IndexOf(topology.GetOwner(KeyName.Of(id)));
        var backup = Clusters[owner].Node.SaveBackup()(++_restores);

        // The fixture's clock stands still, but a real restore takes time, so that its offsets follow the lost ones.
        backup.Now += TimeSpan.FromMinutes(1);
        var heads = _heads.ToDictionary();
        var lost = await WriteAsync(id, "t");
        await PassAsync(3);
        Cut(true);
        await PassAsync(1);
        Clusters[owner].Replace(backup);
        _heads = heads;
        _losses++;
        Events.RemoveAll(lost.Contains);
        if (topology.Map is not null)
            await new JournalGrowth(new(_writer.Connections, _keys) { AcceptsAnyMap = true }).AcceptAsync(s_names[owner], null, default);
        return lost;
    }
}
