using System.Text;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Tests.Journals;
using ActorQuorum.Tests.Journals.Slicing;
using ActorQuorum.Tests.Lsm;

namespace ActorQuorum.Tests.Models;

/// <summary>
/// Actors and tools take turns on a journal that grows and is upgraded. There are no faults, so that a model knows each result exactly.
/// </summary>
public sealed class JournalModelTests : ActorsFixture
{
    private readonly List<string> _clusters = ["first"];
    private Random _random = null!;
    private IdModel[] _ids = [];
    private PluginProcess _program = null!;
    private long _ticks;
    private bool _hasImported;

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task The_journal_equals_its_model(int seed)
    {
        _random = new(seed);
        if (_random.OneIn(2)) Keys = [.. Keys, new("snapshots")];
        _ids = [.. Enumerable.Range(0, 4).Select(i => new IdModel($"{i}é{_random.Next()}".PadRight(i == 0 ? 70 : 0)))];
        _program = Connect();
        var first = Rig["first"];
        Func<IdModel, Task>[] usual = [PersistAsync, PersistAsync, PersistAsync, SaveAsync, SaveAsync, DeleteAsync, DeleteSnapshotsAsync];
        Func<IdModel, Task>[] rare = [EraseAsync, OvertakeAsync, OvertakeAsync, OutliveAsync, ProjectAsync, _ => GrowAsync()];
        for (var step = 0; step < 150; step++)
        {
            // A third of the seeds begin with the servers of earlier releases.
            first.Level = seed % 3 > 0 || step > 40 ? FeatureLevel.Current
                : step > 20 + (15 * (seed % 2)) ? FeatureLevel.IdRecords - 1 : FeatureLevel.Appends - 1;
            var hasRecords = first.Level >= FeatureLevel.IdRecords;
            if (_random.OneIn(10) || step == 41) _program = Connect();
            if (_random.OneIn(20)) GetCluster(_random.Pick(_clusters)).Disk.Flush();
            first.Now += TimeSpan.FromSeconds(_random.Pick(0, 1, 100_000));

            var id = _random.Pick(_ids);
            await (step > 100 && _random.OneIn(5) ? RepairAsync : _random.Pick(hasRecords && _random.OneIn(4) ? rare : usual))(id);
            (await RecoverAsync(new(id.Name))).ShouldBe(id.State);
            var readers = new JournalReaders(_random, _program, _ids);
            if (_random.OneIn(5)) await readers.CheckIndexAsync(areInOrder: !_hasImported);
            if (_random.OneIn(5) || !hasRecords) await readers.CheckIdAsync(id);
            if (_random.OneIn(20)) await readers.CheckClustersAsync(_clusters.Count);
        }

        _clusters.ForEach(ReplayGarbled);
    }

    internal static async Task<List<(long Index, ReadOnlyMemory<byte> Command)>> GenerateLogAsync(int seed)
    {
        var test = new JournalModelTests();
        await test.The_journal_equals_its_model(seed);
        return [.. test.GetCluster(test._random.Pick(test._clusters)).Log.Select((command, index) => (index + 2L, command))];
    }

    private DiskJournalCluster GetCluster(string name) => (DiskJournalCluster)Rig[name];

    private void ReplayGarbled(string cluster)
    {
        var pair = new StorePair(_random);
        foreach (var command in GetCluster(cluster).Log)
        {
            if (_random.OneIn(10)) pair.SendGarbled(command);
            pair.Apply(command);
            for (var i = 0; i < 3; i++) pair.SendGarbled(command);
        }

        pair.DoUpkeep();
    }

    private async Task<string> RecoverAsync(Incarnation actor, PluginProcess? program = null)
    {
        program ??= _program;
        var loaded = await program.Snapshots.LoadAsync(actor, SnapshotCriteria.All, default);
        var state = Encoding.UTF8.GetString(loaded?.Payload.Bytes ?? []);
        var recovery = await IdRecovery.BeginAsync(program.Journal, actor, default);
        var from = 1 + (loaded?.Snapshot.SequenceNr ?? 0);
        if (from > recovery.HighestSequenceNr) return state;
        await foreach (var page in recovery.ReplayAsync(from, recovery.HighestSequenceNr, default)) state += IdModel.Describe(page);
        return state;
    }

    private async Task<Incarnation> StartAsync(IdModel id)
    {
        var actor = new Incarnation(id.Name);
        (await RecoverAsync(actor)).ShouldBe(id.State);
        return actor;
    }

    private async Task PersistAsync(IdModel id) => await PersistAsync(id, await StartAsync(id));

    private async Task PersistAsync(IdModel id, Incarnation actor)
    {
        var writer = $"writer {_ticks}";
        var events = Enumerable.Range(1, 1 + _random.Next(_random.OneIn(100) ? 120 : 3)).Select(Generate).ToArray();
        var write = new RecordWrite(id.Name, actor.Head, default);
        write.Add(events, sizeBytes: 0);
        await actor.WriteAsync(_program.Writer, write);
        id.Events.AddRange(events);

        StoredEvent Generate(int number) => new(
            actor.Head + number, ++_ticks, writer, _random.Pick("", "", "m"), _random.Pick<string[]>([], ["t"], ["t"], ["t", "ü"]),
            new(_random.Pick(1, 1, 2), _random.Pick("", "", "p"), Encoding.UTF8.GetBytes($"{_ticks}")));
    }

    private async Task SaveAsync(IdModel id)
    {
        if (id.Events.Count == id.NewestSnapshot) return;
        await SaveAsync(id, await StartAsync(id), id.Events.Count);
    }

    private async Task SaveAsync(IdModel id, Incarnation actor, int number)
    {
        var whole = new SnapshotManifest(new(++_ticks, DateTimeKind.Utc), new(0, "", Encoding.UTF8.GetBytes(id.State)));
        await new SnapshotSaver(_program.Snapshots).SaveAsync(id.Name, number, whole, actor, default);
        id.Snapshots[number] = id.State;
    }

    private async Task DeleteAsync(IdModel id)
    {
        var to = _random.Pick(id.NewestSnapshot, _random.Next(id.Events.Count + 2));
        await new IdDeleter(_program.Journal, id.Name, _random.OneIn(4) ? null : await StartAsync(id)).DeleteAsync(to, _ => true, default);
        id.DeletedTo = Math.Clamp(to, id.DeletedTo, id.Events.Count);
    }

    private async Task DeleteSnapshotsAsync(IdModel id)
    {
        var last = _random.Pick(id.NewestSnapshot - 1, id.NewestSnapshot, int.MaxValue);
        var first = _random.Pick(0, id.NewestSnapshot);
        var deleter = new SnapshotDeleter(_program.Snapshots, id.Name, _random.OneIn(3) ? null : await StartAsync(id));
        await deleter.DeleteAsync(SnapshotCriteria.All with { MinSequenceNr = first, MaxSequenceNr = last }, default);
        foreach (var number in id.Snapshots.Keys.Where(number => number >= first && number <= last).ToList()) id.Snapshots.Remove(number);
    }

    private async Task EraseAsync(IdModel id)
    {
        await _program.EraseAsync(id.Name, default);
        id.Events.Clear();
        id.Snapshots.Clear();
        id.DeletedTo = 0;
    }

    private async Task BeginAgainAsync(IdModel id, List<string>? states = null)
    {
        var length = Math.Max(1, id.Events.Count + _random.Next(-2, 2));
        await EraseAsync(id);
        while (id.Events.Count < length)
        {
            states?.Add(id.State);
            await PersistAsync(id);
        }
    }

    /// <summary>The ID is replaced, or its events are, between two reads of a recovery. That must not mix both states.</summary>
    private async Task OvertakeAsync(IdModel id)
    {
        if (_random.OneIn(2)) await SaveAsync(id);
        await PersistAsync(id);
        var reader = Connect();
        await RecoverAsync(new(id.Name), reader);
        var readsLeft = _random.Next(6);
        var change = Task.CompletedTask;

        // A page that an earlier recovery reads ahead can also start the change, so the recovery can see any state in between.
        List<string> states = [id.State];
        SetHook(_ => readsLeft-- == 0 ? change = ChangeAsync() : Task.CompletedTask);
        try
        {
            var state = await RecoverAsync(new(id.Name), reader);
            await change;
            states.ShouldContain(state);
        }
        catch (QuorumException e) when (readsLeft < 0)
        {
            e.Error.ShouldBe(QuorumError.Refused);
        }

        await change;
        SetHook(_ => Task.CompletedTask);

        void SetHook(Func<ReadOnlyMemory<byte>, Task> hook) => _clusters.ForEach(name => Rig[name].BeforeRead = hook);

        async Task ChangeAsync()
        {
            await (_random.OneIn(3) ? PersistAsync(id) : BeginAgainAsync(id, states));
            states.Add(id.State);
            if (_random.OneIn(2)) return;
            await SaveAsync(id);
            id.DeletedTo = _random.Next(id.DeletedTo, id.Events.Count + 1);
            await new IdDeleter(_program.Journal, id.Name, await StartAsync(id)).DeleteAsync(id.DeletedTo, null, default);
        }
    }

    /// <summary>An actor of an erased incarnation can change nothing of the next one.</summary>
    private async Task OutliveAsync(IdModel id)
    {
        var stale = await StartAsync(id);
        await PersistAsync(id, stale);
        await BeginAgainAsync(id);
        await SaveAsync(id);
        await FailAsync(PersistAsync(id, stale));
        await FailAsync(SaveAsync(id, stale, (int)stale.Head));
        await FailAsync(new IdDeleter(_program.Journal, id.Name, stale).DeleteAsync(1, null, default));
        await FailAsync(new SnapshotDeleter(_program.Snapshots, id.Name, stale).DeleteAsync(SnapshotCriteria.All, default));
    }

    /// <summary>A projection that is down still gets a deleted event, until it is removed.</summary>
    private async Task ProjectAsync(IdModel id)
    {
        var admin = new ProjectionAdmin(_program.Journal);
        await admin.RequestResumeAsync("view", await admin.FindEndAsync(default), default);
        (await admin.DescribeAsync("view", default)).Next.ShouldBeNull();
        var next = id.Events.Count;
        await PersistAsync(id);
        if (_random.OneIn(2)) await SaveAsync(id);
        await DeleteAsync(id);
        var found = (await admin.DescribeAsync("view", default)).Next.ShouldNotBeNull();
        found.Event.Timestamp.ShouldBe(id.Events[next].Timestamp);

        await FailAsync(admin.SkipAsync("view", _random.Pick(id.Name, "other"), next, default));
        await admin.SkipAsync("view", id.Name, next + 1, default);
        (await admin.ReadAsync("view", default)).SelectMany(stored => stored.Skipped).ShouldContain(found.Offset);
        await FailAsync(admin.RequestResumeAsync("view", JournalPosition.After(long.MaxValue), default));
        await admin.RemoveAsync("view", default);
        (await admin.ReadAsync("view", default)).Sum(stored => stored.Counters.KeptBytes).ShouldBe(0);
    }

    /// <summary>An edited file replaces only an erased ID, and no snapshot may hide its edit.</summary>
    private async Task RepairAsync(IdModel id)
    {
        await PersistAsync(id);
        var file = await new JournalExport(_program.Journal, _program.Snapshots).ReadIdAsync(id.Name, default).ToListAsync();
        var last = file.OfType<ExportedEvent>().Last();
        await ImportAsync(file);
        await Should.ThrowAsync<InvalidLineException>(ImportAsync([.. file, last]));
        var afterHole = last.Event with { SequenceNr = last.Event.SequenceNr + 2 };
        await Should.ThrowAsync<InvalidLineException>(ImportAsync([new ExportedEvent(last.Found with { Event = afterHole })]));
        if (_random.OneIn(2))
        {
            last.Event.Payload.Bytes[0] = id.Events[^1].Payload.Bytes[0] = (byte)'x';
            await Should.ThrowAsync<InvalidLineException>(ImportAsync(file));
            var needed = id.Snapshots.Keys.Where(number => id.DeletedTo > 0 && number >= id.DeletedTo).Take(1);
            foreach (var number in id.Snapshots.Keys.Except(needed).ToList()) id.Snapshots.Remove(number);
        }

        await _program.EraseAsync(id.Name, default);
        await ImportAsync(file);
        _hasImported = true;

        Task ImportAsync(List<ExportItem> items) => new JournalImport(_program.Journal, _program.Snapshots, () => items).RunAsync(default);
    }

    private async Task GrowAsync()
    {
        if (_clusters.Count == 3) return;
        var name = $"c{_clusters.Count}";
        foreach (var router in Connect().Routers)
        {
            var growth = new JournalGrowth(router) { FirstEndpoints = "first" };
            await growth.AddAsync(name, name, _random.OneIn(3) ? _clusters[^1] : null, default);
            await FailAsync(growth.AddAsync(_random.Pick("first", "no name", "again"), _random.Pick(name, "first"), null, default));
            if (_random.OneIn(2)) await new IdRecordMover(router).CompleteMovesAsync(default);
        }

        _clusters.Add(name);
    }
}
