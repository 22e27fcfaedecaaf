using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Searches.Lives;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Tests.Searches;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Readers;

/// <summary>An import stores exactly the snapshots that fit the id. It keeps its limit of memory, and says why it has failed.</summary>
internal sealed class ImportEdgeSearch(Random random)
{
    private readonly JournalSite _site = new(random);
    private readonly string _id = $"id-{random.Next()}";
    private readonly int[] _state = [.. Enumerable.Range(1, random.Next(2, 5))];

    [SearchKind("importedges", seeds: 1)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 300, random => new ImportEdgeSearch(random).RunAsync());

    private Task RunAsync() => random.OneIn(30)
        ? ReadAheadAsync()
        : random.Pick<Func<Task>>(AddSnapshotAsync, AddSnapshotAsync, EditAsync, OvertakeAsync, FailAsync, IsolateAsync)();

    private ExportedEvent ToLine(int number, string writer = "w") => new(new(0, _id, ListActor.ToEvent(number, number, writer)));

    private EventMark ToMark(int number, string writer = "w") => new(number, ToLine(number, writer).Event.Writer);

    private ExportedSnapshot ToSnapshot(int number) =>
        new(_id, number, ListActor.ToSnapshot(_state[..number]) with { Basis = ToMark(number) });

    private List<ExportItem> CreateFile(int deletedTo, params IEnumerable<int> snapshots)
    {
        var events = _state[deletedTo..].Select(number => ToLine(number)).ToList();
        var checksum = events.Aggregate(0L, (sum, next) => sum + next.Checksum);
        return [.. events, .. snapshots.Select(ToSnapshot), new ExportedRecord(_id, ToMark(deletedTo), deletedTo > 0, checksum)];
    }

    /// <summary>A second file has a snapshot of the same events or of others. It can have the same length as the first.</summary>
    private async Task AddSnapshotAsync()
    {
        var deletedTo = random.Next(_state.Length);
        var stored = CreateFile(deletedTo);
        (await _site.Connect().ImportAsync(stored)).IncompleteIds.Count.ShouldBe(deletedTo > 0 ? 1 : 0);
        var isRepeated = random.OneIn(2);
        var number = random.Next(isRepeated ? Math.Max(1, deletedTo) : 0, _state.Length + 1);
        var basis = random.Pick<EventMark?>(ToMark(number), ToMark(number), ToMark(number, "other"), new(number, Writer: 0), null);
        var snapshot = ToSnapshot(number);
        snapshot = snapshot with { Whole = snapshot.Whole with { Basis = basis } };
        var import = await _site.Connect().ImportAsync(isRepeated ? [.. stored, snapshot] : [snapshot]);
        var fits = isRepeated ? basis != ToMark(number, "other") : basis == ToMark(number) && number >= Math.Max(1, deletedTo);
        import.Snapshots.ShouldBe(fits ? 1 : 0);
        import.IncompleteIds.ShouldBeEmpty();
        _site.List("s").Select(entry => SnapshotManifest.Decode(entry).Basis).ShouldBe(fits ? [basis] : []);
    }

    /// <summary>An edited id keeps the oldest snapshot that replaces its deleted events, even if that one's last event is gone.</summary>
    private async Task EditAsync()
    {
        var deletedTo = random.Next(_state.Length);
        var snapshots = _state.Where(number => number == _state.Length || random.OneIn(3)).ToList();
        var file = CreateFile(deletedTo, snapshots);
        var last = file.FindLastIndex(item => item is ExportedEvent);
        var isRemoved = random.OneIn(3);
        if (isRemoved) file.RemoveAt(last);
        else file[last] = new ExportedEvent(new(0, _id, ListActor.ToEvent(_state.Length, -1, "editor")));
        if (random.OneIn(2)) await JournalSite.SucceedsAsync(_site.Connect(_site.Interrupt(16)).ImportAsync(file));
        await _site.Connect().ImportAsync(file);
        var kept = snapshots.Find(number => deletedTo > 0 && number >= deletedTo);
        _site.List("s").Count.ShouldBe(Math.Min(kept, 1));
        if (kept > 0 && kept < _state.Length) SnapshotManifest.Decode(_site.List("s")[0]).Basis.ShouldBe(ToMark(kept));
        (await _site.RecoverAsync(_id)).ShouldBe(kept == _state.Length ? _state : isRemoved ? _state[..^1] : [.. _state[..^1], -1]);
    }

    /// <summary>Something happens between the events and the snapshots. Only an actor that continues the id is harmless.</summary>
    private async Task OvertakeAsync()
    {
        var file = CreateFile(deletedTo: 0, _state.Length);
        var way = random.Next(5);
        var reads = 0;
        Task? acting = null;
        var process = _site.Connect(() => reads == 3 ? acting ??= ActAsync() : Task.CompletedTask);
        var import = new JournalImport(process.Journal, process.Snapshots, Read);
        (await WaitForErrorAsync(import.RunAsync(default))).ShouldBe(way == 0 ? null : QuorumError.Refused, $"way {way}");
        _site.List("s").Count.ShouldBe(way == 0 ? 1 : 0);

        List<ExportItem> Read() => ++reads == 3 && way == 4 ? [ToSnapshot(1) with { PersistenceId = "other" }] : file;

        async Task ActAsync()
        {
            if (way is 1 or 2) await _site.Connect().EraseAsync(_id, default);
            if (way is 0 or 1) await (await _site.Connect().StartAsync(_id)).PersistAsync(_state);
            if (way == 3) await JournalSite.SucceedsAsync(_site.Connect(StopOnceMarkedAsync).EraseAsync(_id, default));
        }
    }

    private Task StopOnceMarkedAsync() => _site.List("h").Exists(head => IdRecord.Decode(head).IsErasing)
        ? throw new QuorumException(QuorumError.Stopped, "the tool has stopped")
        : Task.CompletedTask;

    private async Task FailAsync()
    {
        var error = random.Pick(QuorumError.TooLarge, QuorumError.Stopped);
        _site.OnCommand = (_, command) =>
        {
            if (command.Span[1] == (byte)CommandKind.Append) throw new QuorumException(error, "the cause");
        };
        var import = _site.Connect().ImportAsync(CreateFile(deletedTo: 0));
        (await WaitForErrorAsync(import)).ShouldBe(error);
        import.Exception!.Message.ShouldContain("the cause");
        import.Exception.Message.Contains("Raise the nodes'", StringComparison.Ordinal).ShouldBe(error == QuorumError.TooLarge);
    }

    /// <summary>Without projections, an import needs only the clusters of its ids.</summary>
    private async Task IsolateAsync()
    {
        await _site.GrowAsync();
        var process = _site.Connect();
        await process.SettleAsync();
        if (process.Journal.Current!.GetOwner(KeyName.Of(_id)).Name == "first") _site.Stopped.Add("c1");
        await process.ImportAsync(CreateFile(random.Next(2), _state.Length));
        (await process.StartAsync(_id)).State.ShouldBe(_state);
    }

    /// <summary>A page of the file has at most 500 lines, or about 4 MiB.</summary>
    private async Task ReadAheadAsync()
    {
        var whole = new SnapshotManifest(default, new(0, "", new byte[random.Pick(1, 64 << 10)]));
        var lines = 0;
        var file = Enumerable.Range(0, 2000).Select(_ => new ExportedSnapshot(_id, ++lines, whole));
        var process = _site.Connect();
        _site.Stopped.Add("first");
        await WaitForErrorAsync(new JournalImport(process.Journal, process.Snapshots, () => file).RunAsync(default));
        lines.ShouldBeInRange(2, Math.Min(500, (4 << 20) / whole.Payload.Bytes.Length));
    }
}
