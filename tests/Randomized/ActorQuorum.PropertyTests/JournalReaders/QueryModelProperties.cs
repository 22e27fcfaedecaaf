using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Writers of all releases fill many epochs, while deletes run concurrently. Each query is the first request of a new or idle application,
/// and must return the model's events from any starting point.
/// </summary>
internal sealed class QueryModelProperties(Random random)
{
    private readonly FakeJournal _site = new(random, random.Next(FeatureLevel.Appends - 1, FeatureLevel.Current)) { Keys = [new("j.-_1")] };
    private readonly Dictionary<string, long> _heads = [];
    private readonly string[] _ids = [.. Enumerable.Range(0, 4).Select(i => $"{i}-{random.Next()}".PadRight(i * 40, '.'))];
    private readonly List<(string Id, StoredEvent Event)> _events = [];
    private readonly List<PluginProcess> _idle = [];
    private DateTimeOffset _now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private int _serial;

    [PropertyTest("query-model", seeds: 2)]
    public static void A_query_returns_the_events_of_the_model_from_any_start(ulong seed) =>
        FakeJournal.Run(seed, rounds: 12, random => new QueryModelProperties(random).RunAsync());

    private static async Task RequireAsync(
        IAsyncEnumerable<IEnumerable<FoundEvent>> query, IEnumerable<(string Id, StoredEvent Event)> expected)
    {
        var found = (await query.ListAsync()).Select(next => (Id: next.PersistenceId, next.Event.Timestamp));
        found.OrderBy(next => next.Id[0]).ShouldBe(expected.Select(next => (next.Id, next.Event.Timestamp)).OrderBy(next => next.Id[0]));
    }

    private async Task RunAsync()
    {
        for (var step = 0; step < 20; step++)
        {
            _idle.Add(_site.Connect());
            await _idle[^1].Journal.RequireAllAsync(default);
            if (random.OneIn(12)) _site.Upgrade(_site.Level + 1);
            if (random.OneIn(8)) await _site.GrowAsync();
            if (random.OneIn(4)) _site["first"].SkipRevisions(Epoch.MaxRevisions - random.Next(4));
            PassTime(random.Pick(0, 0, 3, 100));
            foreach (var id in _ids.Where(_ => random.OneIn(2))) await WriteAsync(id, isOld: random.OneIn(3));
            if (_events.Count > 0 && random.OneIn(3)) await DeleteAsync();
            if (_events.Count > 0) await random.Pick<Func<Task>>(ListIdsAsync, ReadIdAsync, ResumeAsync, ReadEndAsync, CatchUpAsync)();
        }

        await (random.OneIn(2) ? DamageAsync() : RestoreAsync());
    }

    private void PassTime(int seconds)
    {
        _now += TimeSpan.FromSeconds(seconds);
        foreach (var cluster in _site.Clusters.Values) cluster.Now = _now;
    }

    private MultiClusterQueries Open() => new((random.OneIn(2) ? random.Pick(_idle) : _site.ConnectToAll()).Journal, IsLive: false);

    /// <summary>Earlier releases write with transactions, which only a journal on one cluster takes.</summary>
    private async Task WriteAsync(string id, bool isOld = false)
    {
        var head = _heads.GetValueOrDefault(id);
        var events = new StoredEvent[random.Next(1, 6)];
        for (var i = 0; i < events.Length; i++) events[i] = ListActor.ToEvent(head + 1 + i, ++_serial, "w") with { Timestamp = _serial };
        var write = new RecordWrite(id, head, default);
        write.Add(events, sizeBytes: 0);
        var level = _site["first"].Level;
        if (isOld && _site.Clusters.Count == 1) _site["first"].Level = FeatureLevel.Appends - 1;
        await _site.Connect().Writer.WriteAsync(write);
        _site["first"].Level = level;
        _heads[id] = write.LastSequenceNr;
        _events.AddRange(events.Select(next => (id, next)));
    }

    private async Task DeleteAsync()
    {
        if (_site.Clusters.Count > 1) _site.Upgrade(FeatureLevel.Current);
        var (id, last) = random.Pick(_events);
        await DeleteToAsync(last.SequenceNr, _site.Overtake(() => DeleteToAsync(last.SequenceNr + random.Next(-1, 3), null), within: 24));
        await RequireAsync(Open().ByTagAsync(null, JournalPosition.Start), _events);

        async Task DeleteToAsync(long to, Func<Task>? hook)
        {
            await new IdDeleter(_site.Connect(hook).Journal, id, actor: null).DeleteAsync(to, mayExceed: null, default);
            _events.RemoveAll(next => next.Id == id && next.Event.SequenceNr <= to);
        }
    }

    private async Task ListIdsAsync()
    {
        (await Open().PersistenceIdsAsync().ListAsync()).ShouldBe(_heads.Keys, ignoreOrder: true);
        var id = random.Pick(_ids);
        (await new MultiClusterBrowser(Open().Router).SummarizeAsync(id)).Highest.ShouldBe(_heads.GetValueOrDefault(id));
        var sizeBytes = _site.List("e").Sum(entry => entry.Key.Length + entry.Value.Length);
        (await new MultiClusterBrowser(Open().Router).MeasureAsync('e', default)).ShouldBe((_events.Count, sizeBytes));
        await _site.Open("first").PutAsync((byte[])[.. PersistenceKeys.JournalRoot, .. random.OneIn(2) ? "a"u8 : "no name/e"u8], "");
        List<string> journals = [];
        await foreach (var prefix in JournalBrowser.ListJournalsAsync(new(_site.Open("first")))) journals.Add(prefix);
        journals.ShouldBe([_site.Keys[0].Prefix]);
    }

    /// <summary>A node that is short of memory rejects large pages.</summary>
    private async Task ReadIdAsync()
    {
        var (id, first) = random.Pick(_events);
        var own = _events.Where(next => next.Id == id && next.Event.SequenceNr >= first.SequenceNr).Take(random.Next(1, 20)).ToList();
        _site.MaxPageKeys = random.Pick(1, 2, int.MaxValue);
        await RequireAsync(Open().ByPersistenceIdAsync(id, first.SequenceNr, own[^1].Event.SequenceNr), own);
        _site.MaxPageKeys = int.MaxValue;
    }

    private async Task ResumeAsync()
    {
        var all = await _site.Connect().QueryAsync();
        var passed = random.Next(all.Count);
        var rest = all.Skip(passed + 1).Select(found => (found.PersistenceId, found.Event));
        await RequireAsync(Open().ByTagAsync(null, JournalPosition.Parse(all[passed].OffsetText)!), rest);
        var recovery = await IdRecovery.BeginAsync(Open().Router, new(all[passed].PersistenceId), default);
        (await recovery.FindOffsetAsync(all[passed].Event.SequenceNr)).ShouldBe(all[passed].Offset);
    }

    private async Task ReadEndAsync()
    {
        var tag = random.Pick(null, ListActor.GetTag(0));
        var slices = random.Pick(SliceRange.All, SliceRange.ForWorker(random.Next(2), 2));
        var own = _events.FindAll(next => (tag is null || next.Event.Tags[0] == tag) && slices.Contains(SliceRange.GetSlice(next.Id)));
        var count = 1 + random.Next(random.Pick(3, own.Count + 2));
        await RequireAsync((Open() with { Slices = slices }).FromEndAsync(tag, count), own.TakeLast(count));
        var time = random.Next(_serial + 2);
        await RequireAsync((Open() with { Slices = slices }).FromTimeAsync(tag, time), own.Where(next => next.Event.Timestamp >= time));
    }

    /// <summary>An empty page tells a projection that it has no lag.</summary>
    private async Task CatchUpAsync()
    {
        var count = 0;
        await foreach (var page in (Open() with { ReportsCatchingUp = true }).ByTagAsync(null, JournalPosition.Start))
        {
            if (!page.Any()) count.ShouldBe(_events.Count);
            count += page.Count();
        }
    }

    /// <summary>No query may silently skip a corrupt record.</summary>
    private async Task DamageAsync()
    {
        var id = random.Pick(_ids);
        await WriteAsync(id);
        await _site.DamageAsync(new() { Key = _site.Keys[0].Record(KeyName.Of(id), _heads[id]) });
        await _site.GrowAsync();
        IAsyncEnumerable<IEnumerable<FoundEvent>>[] queries =
        [
            Open().ByTagAsync(ListActor.GetTag(_serial), JournalPosition.Start), Open().FromTimeAsync(null, _serial),
            Open().ByPersistenceIdAsync(id, 0, long.MaxValue),
        ];
        foreach (var query in queries)
            (await query.ListAsync()).Where(found => found.Event.Corruption is not null).Select(found => found.PersistenceId)
                .ShouldBe([id]);
    }

    /// <summary>A lost offset fails before the first event, and the error's advice leads to exactly the later events.</summary>
    private async Task RestoreAsync()
    {
        _site.Upgrade(FeatureLevel.Current);
        if (random.OneIn(3)) await _site.GrowAsync();
        PassTime(100);
        var id = random.Pick(_ids);
        var owner = (await _site.Connect().Journal.RequireAllAsync(default)).GetOwner(KeyName.Of(id)).Name;
        if (owner == "first") await WriteAsync(id);
        var backup = _site[owner].SaveBackup();
        var head = _heads.GetValueOrDefault(id);
        await WriteAsync(id);
        var position = JournalPosition.Parse((await _site.Connect().QueryAsync())[^1].OffsetText)!;
        await _site.RestoreAndAcceptAsync(owner, backup);
        _heads[id] = head;
        _events.Clear();
        PassTime(100);
        foreach (var next in random.Few(4, () => random.Pick(_ids))) await WriteAsync(next);

        await using var pages = Open().ByTagAsync(null, position).GetAsyncEnumerator();
        var error = await Record.ExceptionAsync(() => pages.MoveNextAsync().AsTask());
        var loss = error.ShouldBeOfType<UnknownOffsetException>();
        await RequireAsync(Open().ByTagAsync(null, JournalPosition.Parse(loss.ResumeText ?? $"{loss.ResumeOffset}")!), _events);
    }
}
