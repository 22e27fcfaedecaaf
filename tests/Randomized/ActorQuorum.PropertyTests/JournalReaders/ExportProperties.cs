using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// An export meets busy actors, erasures, restores and missing keys. Its file must give a state that the persistence ID has had, and it may
/// fail or report a problem only for a reason.
/// </summary>
internal sealed class ExportProperties(Random random)
{
    private readonly FakeJournal _site = new(random, random.OneIn(4) ? FeatureLevel.JournalClusters : FeatureLevel.Current);
    private readonly string _id = $"id-{random.Next()}".PadRight(random.Pick(0, 0, 300), '.');
    private readonly bool _isWhole = random.OneIn(2);
    private readonly List<int[]> _states = [[]];
    private readonly List<(string Name, Func<ulong, FakeJournalCluster> Backup)> _backups = [];
    private readonly List<string> _steps = [];
    private int _serial;

    [PropertyTest("journal-export-consistency", seeds: 2)]
    public static void An_export_gives_a_state_that_has_existed(ulong seed) =>
        FakeJournal.Run(seed, rounds: 80, random => new ExportProperties(random).RunAsync());

    [PropertyTest("journal-export-comparison", seeds: 1)]
    public static void A_comparison_finds_each_line_that_an_export_lacks(ulong seed) =>
        FakeJournal.Run(seed, rounds: 60, random => new ExportProperties(random).CompareAsync());

    /// <summary>The check before a repair finds each line that a file lacks, and a write during the check itself.</summary>
    private async Task CompareAsync()
    {
        _site.Upgrade(FeatureLevel.Current);
        await WriteAsync();
        for (var count = random.Next(4); count > 0; count--) await ActAsync(WriteAsync, SaveAsync, TrimAsync);
        var (file, _) = await ExportAsync();
        var requests = 0;
        (await FindAsync([.. file, new ExportedLoss(_id, "")], async () => requests++)).ShouldBeNull();
        foreach (var item in file)
        {
            var missing = await FindAsync(file.Where(other => !ReferenceEquals(other, item)));
            (missing is null).ShouldBe(item is ExportTrailer { Deleted.SequenceNr: 0 }, $"found '{missing}' without {item}");
        }

        (await FindAsync(file, () => --requests == 0 ? WriteAsync() : Task.CompletedTask)).ShouldBe("the newest changes");
        var cluster = (await _site.Connect().Journal.RequireAllAsync(default)).Clusters[0];
        await cluster.ChangeAsync(new BeginErasureStep(KeyName.Of(_id), RequiresOwnership: true), default);
        (await FindAsync([])).ShouldBeNull("an interrupted erasure must be repeatable");

        Task<string?> FindAsync(IEnumerable<ExportItem> lines, Func<Task>? beforeRequest = null)
        {
            var process = _site.Connect(beforeRequest);
            return ExportComparison.FindMissingAsync(process.Journal, process.Snapshots, _id, lines, default);
        }
    }

    private async Task RunAsync()
    {
        try
        {
            _steps.Add($"level {_site.Level}, {_site.Keys.Length} prefixes, whole: {_isWhole}");
            await ActAsync(WriteAsync);
            for (var count = random.Next(5); count > 0; count--) await ActAsync(WriteAsync, SaveAsync, TrimAsync, _site.GrowAsync);
            _site.Upgrade(FeatureLevel.Current);
            await ActAsync(AddSnapshotIdAsync, LoseKeysAsync, RestoreAsync, RestoreAsync, HurryAsync, ReplaceAsync, ReplaceAsync);
        }
        catch (Exception e)
        {
            throw new InvalidOperationException(string.Join(", ", _steps).Replace("Async", "", StringComparison.Ordinal), e);
        }
    }

    private async Task ActAsync(params Func<Task>[] acts)
    {
        var act = random.Pick(acts);
        _steps.Add(act.Method.Name);
        await act();
        _backups.AddRange(_site.Clusters.Select(cluster => (cluster.Key, cluster.Value.SaveBackup())));
    }

    private Task<ListActor> StartAsync() => _site.Connect().StartAsync(_id);

    private Task WriteAsync() => WriteAsync(random.Next(1, 3));

    private async Task WriteAsync(int count)
    {
        var actor = await StartAsync();
        await actor.PersistAsync([.. Enumerable.Range(0, count).Select(_ => ++_serial)]);
        _states.Add(actor.State);
    }

    private async Task<ListActor> SaveAsync()
    {
        var actor = await StartAsync();
        await actor.SaveAsync(actor.State);
        await actor.DeleteSnapshotsAsync(actor.State.Length - 1);
        return actor;
    }

    private async Task TrimAsync()
    {
        var actor = await SaveAsync();
        await _site.DeleteEventsAsync(actor, _id, actor.State.Length - random.Next(2));
    }

    private Task<(List<ExportItem> File, bool HasProblems)> ExportAsync(Func<Task>? beforeRequest = null) =>
        _site.Connect(beforeRequest).ExportAsync(_isWhole ? null : _id);

    /// <summary>Returns null if the import or the recovery rejects the file.</summary>
    private async Task<ListActor?> CopyAsync(List<ExportItem> file)
    {
        if (file.Exists(item => item is ExportedLoss)) return null;
        var copy = new FakeJournal(random);
        if (random.OneIn(3)) await FakeJournal.SucceedsAsync(copy.Connect(copy.Interrupt(12)).ImportAsync(file));
        await copy.Connect().ImportAsync(file);
        var recovery = copy.Connect().StartAsync(_id);
        return await FakeJournal.SucceedsAsync(recovery) ? await recovery : null;
    }

    private void RequirePastState(ListActor? copy)
    {
        _states.Select(state => string.Join(' ', state)).ShouldContain(string.Join(' ', copy.ShouldNotBeNull().State));
        copy.Incarnation.Head.ShouldBe(copy.State.Length);
    }

    private async Task CompareWithRecoveryAsync()
    {
        var (file, hasProblems) = await ExportAsync();
        var recovery = StartAsync();
        var recovers = await FakeJournal.SucceedsAsync(recovery);
        var copy = await CopyAsync(file);

        // A snapshot of another incarnation fails the recovery, but an export leaves it out.
        if (!hasProblems && recovery.Exception?.Message.Contains("does not match the journal", StringComparison.Ordinal) == true)
        {
            RequirePastState(copy);
            return;
        }

        hasProblems.ShouldBe(!recovers, recovery.Exception?.Message);

        // If only the hash of a long ID is left, the export reports it, but its file cannot name the ID.
        if (hasProblems && _isWhole && KeyName.Of(_id).IsHashed && file.Count == 0) return;
        (copy?.State).ShouldBe(recovers ? (await recovery).State : null);
        copy?.Incarnation.Head.ShouldBe((await recovery).Incarnation.Head);
    }

    /// <summary>A long ID is known from its events, or from a snapshot that an actor has saved. Otherwise only its hash is.</summary>
    private async Task AddSnapshotIdAsync()
    {
        var id = random.Pick(_id, "short", new string('x', 300));
        var actor = await _site.Connect().StartAsync(id);
        var hasName = random.OneIn(2);
        await new SnapshotSaver(_site.Connect().Snapshots)
            .SaveAsync(id, actor.State.Length, ListActor.ToSnapshot(actor.State), hasName ? actor.Incarnation : null, default);
        var (file, hasProblems) = await _site.Connect().ExportAsync();
        hasProblems.ShouldBe(id[0] == 'x' && !hasName);
        file.OfType<ExportedSnapshot>().Any(next => next.PersistenceId == id).ShouldBe(!hasProblems);
        var indexed = await _site.Connect().QueryAsync();
        file.OfType<ExportedEvent>().Select(next => next.Found.Offset).ShouldBe(indexed.Select(found => found.Offset));
        var deleted = _states[^1].Length - indexed.Count;
        var record = file.OfType<ExportTrailer>().SingleOrDefault(next => next.PersistenceId == _id);
        (record?.Deleted.SequenceNr ?? 0, record?.NeedsSnapshot == true).ShouldBe((deleted, deleted > 0));
        RequirePastState(await CopyAsync(file));
    }

    private async Task LoseKeysAsync()
    {
        await WriteAsync(count: 13);
        await ActAsync(SaveAsync, TrimAsync);
        var losesChunks = random.OneIn(2);
        foreach (var entry in _site.List(losesChunks ? "c" : "s"))
            foreach (var cluster in _site.Clusters.Values) cluster.Delete(new(entry.Key.Memory, default));
        if (losesChunks) (await ExportAsync()).HasProblems.ShouldBeTrue("an export must report lost chunks");
        else await CompareWithRecoveryAsync();
    }

    private async Task RestoreAsync()
    {
        for (var count = random.Next(4); count > 0; count--) await ActAsync(WriteAsync, TrimAsync, _site.GrowAsync, BeginAgainAsync);
        await GoBackAsync();
        await CompareWithRecoveryAsync();
    }

    private Task GoBackAsync()
    {
        var (name, backup) = random.Pick(_backups);
        _steps.Add($"{name} from backup {_backups.IndexOf((name, backup))}");
        return _site.RestoreAndAcceptAsync(name, backup);
    }

    /// <summary>A snapshot can have state that no event has, so the file must have one. An export gives up after ten attempts.</summary>
    private async Task HurryAsync()
    {
        await SaveAsync();
        _states.RemoveRange(0, _states.Count - 1);
        var isEndless = random.OneIn(4);
        var turnsLeft = isEndless ? 200 * _site.Clusters.Count : random.Next(1, 4);
        var way = random.Next(3);
        var acting = Task.CompletedTask;
        var export = ExportAsync(() => acting.IsCompleted && (isEndless || random.OneIn(4)) ? acting = TakeTurnAsync() : acting);
        var succeeds = await FakeJournal.SucceedsAsync(export) && !(await export).HasProblems;
        if (isEndless) turnsLeft.ShouldBePositive();
        if (!isEndless || way == 0) succeeds.ShouldBeTrue("an export must outlast a busy actor");
        if (!succeeds) return;
        (await export).File.OfType<ExportedSnapshot>().ShouldNotBeEmpty();
        RequirePastState(await CopyAsync((await export).File));

        async Task TakeTurnAsync()
        {
            if (turnsLeft-- <= 0) return;
            await WriteAsync();
            if (way > 0) await (way == 1 ? SaveAsync() : TrimAsync());
        }
    }

    private async Task BeginAgainAsync()
    {
        var length = _states[^1].Length;
        await _site.Connect().EraseAsync(_id, default);
        if (random.OneIn(3)) await ActAsync(_site.GrowAsync);
        await WriteAsync(Math.Max(1, length + random.Next(-1, 2)));
        if (random.OneIn(3)) await ActAsync(TrimAsync);
    }

    /// <summary>The ID gets another history at any request of the export. A move alone must not fail it.</summary>
    private async Task ReplaceAsync()
    {
        var requests = 0;
        await ExportAsync(async () => requests++);
        var requestsLeft = random.Next(requests);
        _steps.Add($"at {requestsLeft} of {requests}");
        var isMove = random.OneIn(4);
        Func<Task>[] acts = isMove ? [MoveAsync] : [BeginAgainAsync, GoBackAsync];
        var acting = Task.CompletedTask;
        var export = await Task.WhenAny(ExportAsync(() => requestsLeft-- == 0 ? acting = ActAsync(acts) : acting));
        await acting;
        if (!isMove && export.Exception?.InnerException is QuorumException or UnknownOffsetException) return;
        var (file, hasProblems) = await export;
        var copy = await CopyAsync(file);
        if (isMove || !hasProblems || copy is not null) RequirePastState(copy);
    }

    private async Task MoveAsync()
    {
        await _site.GrowAsync();
        await WriteAsync();
        if (random.OneIn(2)) await ActAsync(TrimAsync);
    }
}
