using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.Ids;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Slicing;

namespace ActorQuorum.Tests.Searches;

/// <summary>Gives an id a random history, and then something that does not fit it. No recovery may return a false state.</summary>
public sealed class JournalLossSearch : ActorsRig
{
    private readonly List<(List<ExportItem> Items, int[] State)> _files = [];
    private Random _random = null!;
    private SimulatedActor _actor = null!;
    private int _serial;

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(1)]
    public async Task Lost_keys_and_wrong_files_give_no_wrong_state(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 80; round++) await new JournalLossSearch { _random = random }.RunAsync();
    }

    private static async Task<bool> TryAsync(Func<Task> step)
    {
        var error = await Record.ExceptionAsync(step);
        if (error is not (null or QuorumException or InvalidLineException or InvalidDataException)) Assert.Fail($"{error}");
        return error is null;
    }

    private async Task RunAsync()
    {
        if (_random.OneIn(2)) Keys = [.. Keys, new("snapshots")];
        await LiveAsync();
        await _random.Pick<Func<Task>>(
            ImportAsync, ImportAsync, DamageAsync, LoseSnapshotAsync, SaveWithoutEventsAsync, OvertakeAsync, OvertakeAsync, FollowAsync)();
    }

    private async Task LiveAsync()
    {
        for (var step = _random.Next(4); step >= 0; step--)
        {
            _actor = await PersistAsync([++_serial, .. _random.Few(8, () => ++_serial)]);
            if (_random.OneIn(2)) await _actor.SnapshotAsync(_random.Pick<int?>(null, 0, 1));
            _files.Add((await ExportAsync(), _actor.State));
        }
    }

    private ValueTask<List<ExportItem>> ExportAsync()
    {
        var program = Connect();
        return new JournalExport(program.Journal, program.Snapshots).ReadAllAsync(default).ToListAsync();
    }

    private Task<bool> TryImportAsync(List<ExportItem> file)
    {
        var program = Connect();
        return TryAsync(() => new JournalImport(program.Journal, program.Snapshots, () => file).RunAsync(default));
    }

    /// <summary>The files are from two lives. One that has all events of the stored life must be accepted.</summary>
    private async Task ImportAsync()
    {
        await Connect().EraseAsync(Id, default);
        await LiveAsync();
        await Connect().EraseAsync(Id, default);
        int[] stored = [];
        foreach (var (file, state) in _random.Few(6, () => _random.Pick(_files)))
        {
            var continues = state.AsSpan().StartsWith(stored);
            var isImported = await TryImportAsync(file);
            if (stored.Length == 0 || (continues && file.OfType<ExportedEvent>().Count() == state.Length)) isImported.ShouldBeTrue();
            if (isImported && continues) stored = state;
            (await RecoverAsync()).ShouldBe(stored);
        }
    }

    private async Task BeginLongerLifeAsync()
    {
        await Connect().EraseAsync(Id, default);
        _actor = await PersistAsync([.. Enumerable.Range(0, _actor.State.Length + 1).Select(_ => ++_serial)]);
    }

    /// <summary>Another life begins between two reads of some work. That work must neither change it, nor mix both.</summary>
    private async Task OvertakeAsync()
    {
        var former = _actor;
        await former.PersistAsync([.. former.State, ++_serial]);
        var file = await ExportAsync();
        var work = _random.Next(4);
        if (work < 2) await Connect().EraseAsync(Id, default);
        if (work == 1)
        {
            BitConverter.GetBytes(former.State[^1] = ++_serial).CopyTo(file.OfType<ExportedEvent>().Last().Event.Payload.Bytes, 0);
            (await TryImportAsync(file)).ShouldBeTrue();
        }

        var readsLeft = _random.Next(work == 1 ? 5 : 12);
        Rig["first"].BeforeRead = _ => readsLeft-- == 0 ? BeginLongerLifeAsync() : Task.CompletedTask;
        await TryAsync(work switch
        {
            0 => () => TryImportAsync(file),
            1 => RequireOneLifeAsync,
            2 => () => former.SnapshotAsync(_random.Next(2)),
            _ => async () => file = await ExportAsync(),
        });
        readsLeft = -1;
        (await RecoverAsync()).ShouldBe(_actor.State);

        await Connect().EraseAsync(Id, default);
        if (await TryImportAsync(file) && file.Count > 0) await TryAsync(RequireOneLifeAsync);

        async Task RequireOneLifeAsync() =>
            string.Join(' ', await RecoverAsync()).ShouldBeOneOf(string.Join(' ', former.State), string.Join(' ', _actor.State));
    }

    /// <summary>A live query of an id goes on with its next events, but never with those of another life.</summary>
    private async Task FollowAsync()
    {
        await _actor.PersistAsync([.. _actor.State, ++_serial]);
        var queries = new JournalQueries(Rig["first"].Store, Keys[0], isLive: true);
        await using var events = queries.ByPersistenceIdAsync(Id, _actor.State.Length, long.MaxValue).SelectMany(page => page)
            .GetAsyncEnumerator();
        for (var left = _random.Next(3); await events.MoveNextAsync(); left--)
        {
            events.Current.Event.SequenceNr.ShouldBe(_actor.State.Length);
            if (left == 0) break;
            await _actor.PersistAsync([.. _actor.State, ++_serial]);
        }

        await BeginLongerLifeAsync();
        await Should.ThrowAsync<UnknownOffsetException>(events.MoveNextAsync().AsTask());
    }

    /// <summary>Cuts off the value of one key. A query must still mark the place of a damaged event.</summary>
    private async Task DamageAsync()
    {
        var store = Rig.Open("first");
        var before = await ListAsync();
        var entry = _random.Pick((await store.RangeAsync(StoreRange.All)).Entries.Where(next => next.Value.Length > 20).ToList());
        await store.PutAsync(entry.Key, entry.Value.Memory[.._random.Next(3)]);

        if (entry.Key.Span.StartsWith(Keys[0].Key('e').Span))
        {
            var after = await ListAsync();
            (after.Count, after.Count(found => found.Event.Damage is not null)).ShouldBe((before.Count, 1));
        }

        await TryAsync(async () => (await RecoverAsync()).ShouldBe(_actor.State));

        ValueTask<List<FoundEvent>> ListAsync() =>
            new SlicedQueries(Connect().Journal, IsLive: false).ByTagAsync(null, JournalPosition.Start)
                .SelectMany(page => page).ToListAsync();
    }

    /// <summary>An actor must not delete the events that a lost snapshot should replace.</summary>
    private async Task LoseSnapshotAsync()
    {
        await _actor.PersistAsync([.. _actor.State, ++_serial]);
        await _actor.SnapshotAsync(keptEvents: null);
        var program = Connect();
        var actor = await BeginAsync(program, Id);
        await Rig.Open("first").DeleteAsync(Keys[^1].Snapshot(KeyName.Of(Id), actor.Head).Memory);

        await FailAsync(new IdDeleter(program.Journal, Id, actor).DeleteAsync(actor.Head, null, default));
        var older = SnapshotCriteria.All with { MaxSequenceNr = actor.Head - 1 };
        await TryAsync(() => new SnapshotDeleter(program.Snapshots, Id, actor).DeleteAsync(older, default));
        (await RecoverAsync()).ShouldBe(_actor.State);
    }

    private async Task SaveWithoutEventsAsync()
    {
        var id = "meter".PadRight(_random.Pick(0, 70));
        var program = Connect();
        var actor = await BeginAsync(program, id);
        byte[] state = [];
        for (var saves = _random.Next(3); saves >= 0; saves--) await SaveAsync(state = _random.Few(100, () => (byte)++_serial));
        await program.Snapshots.SweepAsync(default);
        await program.Snapshots.SweepAsync(default);
        var file = await ExportAsync();

        await Connect().EraseAsync(id, default);
        await FailAsync(SaveAsync([1]));
        (await TryImportAsync(file)).ShouldBeTrue();
        (await Connect().Snapshots.LoadAsync(new(id), SnapshotCriteria.All, default))!.Value.Payload.Bytes.ShouldBe(state);

        Task SaveAsync(byte[] bytes) =>
            new SnapshotSaver(program.Snapshots).SaveAsync(id, 0, new(DateTime.UnixEpoch, new(0, "", bytes)), actor, default);
    }

    private static async Task<Incarnation> BeginAsync(PluginProcess program, string id)
    {
        var actor = new Incarnation(id);
        await program.Snapshots.LoadAsync(actor, SnapshotCriteria.All, default);
        await IdRecovery.BeginAsync(program.Journal, actor, default);
        return actor;
    }
}
