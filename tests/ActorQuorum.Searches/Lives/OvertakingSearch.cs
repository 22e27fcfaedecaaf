using ActorQuorum.Journals.Exports;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Lives;

/// <summary>
/// One operation on an id is held at a random request, while others run to their end. It must act on a state that the id has had meanwhile,
/// or fail, and it must not harm what the others have stored. Then a cluster may be restored, which must never give a false state.
/// </summary>
internal sealed class OvertakingSearch(Random random)
{
    private readonly JournalSite _site = new(random, random.OneIn(3) ? FeatureLevel.JournalClusters : FeatureLevel.Current);
    private readonly string _id = $"id-{random.Next()}";
    private readonly List<int[]> _states = [[]];
    private readonly List<(string Name, Func<ulong, LevelCluster> Backup)> _backups = [];
    private readonly List<string> _steps = [];
    private Func<Task> _hold = () => Task.CompletedTask;
    private int _serial;
    private int _stateAtStart;
    private bool _hasErased;

    private bool HasChanged => _states.Count - 1 > _stateAtStart;

    [SearchKind("overtakings", seeds: 3)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 250, random => new OvertakingSearch(random).RunAsync());

    private async Task RunAsync()
    {
        try
        {
            _steps.Add($"level {_site.Level}, {_site.Keys.Length} prefixes");
            await WriteAsync();
            await ActAsync(random.Next(6));
            if (!random.OneIn(4) && !await OvertakeAsync()) return;
            if (_site.Clusters.Count > 1) await RestoreAsync();
        }
        catch (Exception e)
        {
            throw new InvalidOperationException(string.Join(", ", _steps).Replace("Async", "", StringComparison.Ordinal), e);
        }
    }

    private async Task ActAsync(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var act = random.Pick<Func<Task>>(WriteAsync, TrimAsync, TrimAsync, BeginAgainAsync, _site.GrowAsync, _site.GrowAsync);
            _steps.Add(act.Method.Name);
            await act();
            var name = random.Pick(_site.Clusters.Keys.ToList());
            _backups.Add((name, _site[name].SaveBackup()));
        }
    }

    private Task WriteAsync() => WriteAsync(random.Pick(1, 1, 2, 13));

    private async Task WriteAsync(int count)
    {
        var actor = await _site.Connect().StartAsync(_id);
        actor.State.ShouldBe(_states[^1]);
        await actor.PersistAsync([.. Enumerable.Range(0, count).Select(_ => ++_serial)]);
        _states.Add(actor.State);
    }

    private async Task TrimAsync()
    {
        if (random.OneIn(2) || _states[^1].Length == 0) await WriteAsync();
        await TrimAsync(await _site.Connect().StartAsync(_id));
        _states.Add(_states[^1]);
    }

    private async Task TrimAsync(ListActor actor)
    {
        await actor.SaveAsync(actor.State);
        if (!random.OneIn(4)) await actor.DeleteEventsAsync(actor.State.Length - random.Next(3));
        if (!random.OneIn(4)) await actor.DeleteSnapshotsAsync(actor.State.Length - 1);
    }

    /// <summary>The next life often has the same length, so only its writer tells it from the erased one.</summary>
    private async Task BeginAgainAsync()
    {
        if (_site.Level < FeatureLevel.IdRecords) return;
        var length = _states[^1].Length;
        await _site.Connect().EraseAsync(_id, default);
        _hasErased = true;
        _states.Add([]);
        if (!random.OneIn(4)) await WriteAsync(Math.Max(1, length + random.Pick(-1, 0, 0, 1)));
    }

    /// <summary>Returns false if the id is left unable to recover.</summary>
    private async Task<bool> OvertakeAsync()
    {
        _site.Upgrade(FeatureLevel.Current);
        if (_states[^1].Length == 0) await WriteAsync();
        _stateAtStart = _states.Count - 1;
        _hasErased = false;
        var process = _site.Connect(() => _hold());
        var actor = await process.StartAsync(_id);
        var (name, requests, work) = random.Pick<(string, int, Func<Task>)>(
            ("recovery", 12, async () => RequireTrue((await process.StartAsync(_id)).State)),
            ("export", 32, () => ExportAsync(process, _id)),
            ("export", 48, () => ExportAsync(process, id: null)),
            ("write", 4, () => PersistAsync(actor)),
            ("trim", 32, () => TrimAsync(actor)),
            ("delete", 12, () => actor.DeleteEventsAsync(actor.Incarnation.Snapshot?.SequenceNr ?? 0)),
            ("settlement", 32, process.SettleAsync));
        _steps.Add($"slow {name}");
        _hold = _site.Overtake(() => ActAsync(random.Next(1, 4)), requests);
        var slow = work();
        var succeeds = await JournalSite.SucceedsAsync(slow);
        _steps.Add($"success: {succeeds}");
        var mayFail = name switch { "settlement" => false, "export" => _hasErased, _ => HasChanged };
        if (!mayFail) await slow;
        var recovery = _site.RecoverAsync(_id);

        // No transaction spans two clusters or prefixes, so a late save can replace a snapshot of the next life.
        var isSpread = _site.Keys.Length > 1 || _site.Clusters.Count > 1;
        if (name == "trim" && _hasErased && isSpread && !await JournalSite.SucceedsAsync(recovery)) return false;
        (await recovery).ShouldBe(_states[^1]);
        if (_states[^1].Length == 0) _site.List("acehnsu").ShouldBeEmpty();
        _site.RequireNoStrayChunks();
        return true;
    }

    private async Task PersistAsync(ListActor actor)
    {
        await actor.PersistAsync(++_serial);
        actor.State[..^1].ShouldBe(_states[^1]);
        _states.Add(actor.State);
    }

    private void RequireTrue(int[] state) =>
        _states.Skip(_stateAtStart).Select(next => string.Join(' ', next)).ShouldContain(string.Join(' ', state));

    /// <summary>A file gives a true state. If the export has reported a problem, the import or the recovery fails instead.</summary>
    private async Task ExportAsync(PluginProcess process, string? id)
    {
        var (file, hasProblems) = await process.ExportAsync(id);
        var copy = new JournalSite(random);
        try
        {
            await copy.Connect().ImportAsync(file);
            RequireTrue(await copy.RecoverAsync(_id));
        }
        catch (Exception e) when (e is QuorumException or InvalidLineException)
        {
            hasProblems.ShouldBeTrue(e.Message);
        }

        if (hasProblems) throw new QuorumException(QuorumError.Refused, "the export has reported a problem");
    }

    private async Task RestoreAsync()
    {
        var stale = await _site.Connect().StartAsync(_id);
        var (name, backup) = random.Pick(_backups);
        _steps.Add($"restore {name} from backup {_backups.IndexOf((name, backup))}");
        await _site.RestoreAndAcceptAsync(name, backup);
        _stateAtStart = 0;
        await CheckRestoredAsync();
        _steps.Add("upgrade");
        _site.Upgrade(FeatureLevel.Current);
        if (random.OneIn(2)) await _site.Connect().SettleAsync();
        var recovers = await CheckRestoredAsync();
        if (stale.Incarnation.Snapshot is not { SequenceNr: var saved }) return;

        // The actor relies on a snapshot that the restore may have lost.
        _steps.Add("stale delete");
        await JournalSite.SucceedsAsync(random.OneIn(2) ? stale.DeleteEventsAsync(saved) : stale.DeleteSnapshotsAsync(saved - 1));
        if (recovers) RequireTrue(await _site.RecoverAsync(_id));
    }

    private async Task<bool> CheckRestoredAsync()
    {
        var recovery = _site.Connect().StartAsync(_id);
        var recovers = await JournalSite.SucceedsAsync(recovery);
        if (recovers)
        {
            var actor = await recovery;
            RequireTrue(actor.State);
            actor.Incarnation.Head.ShouldBe(actor.State.Length);
        }

        await JournalSite.SucceedsAsync(ExportAsync(_site.Connect(), random.Pick(_id, null)));
        return recovers;
    }
}
