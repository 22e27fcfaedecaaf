using ActorQuorum.Commands;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>
/// Restores one cluster from a backup while former actors of a persistence ID keep running. A recovery must work if the restore has lost
/// nothing that it needs, only writes and erasures may change the state afterwards, and an export must agree with a recovery.
/// </summary>
internal sealed class JournalRestoreProperties(Random random)
{
    private readonly IdHistory _history = new(random, FeatureLevel.Current);
    private readonly List<(string Name, int Changes, Func<ulong, FakeJournalCluster> Backup)> _backups = [];
    private readonly List<ListActor> _actors = [];
    private int _leftAt;
    private string? _leftTo;

    /// <summary>A record goes on naming a cluster whose snapshots were deleted before the move settled, or lost in a restore.</summary>
    private bool _mayNameEmptyCluster;

    private FakeJournal Site => _history.Site;

    private string Id => _history.Id;

    [PropertyTest("journal-restore-consistency", seeds: 3)]
    public static void Recoveries_and_exports_after_a_restore_return_a_state_that_has_existed(ulong seed) =>
        FakeJournal.Run(seed, rounds: 40, random => new JournalRestoreProperties(random).RunAsync());

    private Task RunAsync() => _history.RunAsync(async () =>
    {
        Func<Task>[] adding = [_history.WriteAsync, _history.WriteAsync, _history.SaveAsync, Site.GrowAsync, Site.GrowAsync];
        Func<Task>[] all = [.. adding, _history.TrimAsync, _history.TrimAsync, _history.SettleAsync, HandOverAsync, LeaveAsync, WakeAsync];

        // Without its record, a continued ID also fits an erased incarnation of the same length, which a restore can bring back
        // (docs/reference/journal-clusters.md, "Restoring one cluster").
        if (!_history.LeavesRecords) all = [.. all, _history.BeginAgainAsync, InterruptErasureAsync];
        var onlyAdds = random.OneIn(4);
        await _history.WriteAsync();
        await LiveAsync(random.Next(2, 8), onlyAdds ? adding : all);
        if (random.OneIn(4))
        {
            await _history.DoAsync(SaveLateAsync, ReplaceEventsAsync, DamageRecordAsync);
            return;
        }

        await RestoreAsync(onlyAdds);

        // After a further move, nothing may confirm a snapshot whose events are lost. The recovery then fails, as that page says.
        if (await HasHoleAsync()) all = [.. all.Except([Site.GrowAsync, InterruptErasureAsync])];
        await LiveAsync(random.Next(1, 5), [.. all, WakeAsync, WakeAsync, WakeAsync, WakeAsync]);
        await CheckExportAsync(_history.State);
    });

    private async Task LiveAsync(int steps, Func<Task>[] choices)
    {
        for (var step = 0; step < steps; step++)
        {
            var snapshots = Site.List("s");
            await _history.DoAsync(choices);
            _mayNameEmptyCluster |= Site.Clusters.Count > 1 && snapshots.Except(Site.List("s")).Any();
            _actors.Add(await _history.StartAsync());
            var name = random.Pick(Site.Clusters.Keys.ToList());
            _backups.Add((name, _history.States.Count, Site[name].SaveBackup()));
        }
    }

    private async Task<string> FindOwnerAsync() => (await Site.Connect().Journal.RequireAllAsync(default)).GetOwner(KeyName.Of(Id)).Name;

    private async Task<bool> HasHoleAsync()
    {
        var reader = new MultiClusterEventReader(Site.Connect().Journal, isUrgent: false);
        var place = await reader.FindAsync(KeyName.Of(Id), default);
        return (await reader.FindPlacementAsync(place, 1, place.Record.Head, default)).HasLoss;
    }

    private async Task RestoreAsync(bool onlyAdded)
    {
        var owner = await FindOwnerAsync();
        var number = random.Next(_backups.Count);
        var (name, changes, backup) = _backups[number];
        _history.Steps.Add($"restore {name} from backup {number}, the owner is {owner}");
        await Site.RestoreAndAcceptAsync(name, backup);
        _mayNameEmptyCluster = true;
        var recovery = Site.RecoverAsync(Id);
        var isUnaffected = changes == _history.States.Count || (_leftAt == _history.States.Count && _leftTo == owner && name != owner);
        if (isUnaffected) (await recovery).ShouldBe(_history.State);
        if (Site.Clusters.Count == 1) (await recovery).ShouldBe(_history.States[changes - 1]);
        if (await FakeJournal.SucceedsAsync(recovery) || (onlyAdded && name == owner))
        {
            _history.RequirePastState(await recovery, since: onlyAdded ? changes - 1 : 0);
            _history.States.Add(await recovery);
            await CheckExportAsync(_history.State);

            // The backup can have an erased incarnation, which a later move would uncover.
            if (_history.State.Length == 0) await _history.DoAsync(_history.EraseAsync);
            return;
        }

        await CheckExportAsync(expected: null);
        await _history.DoAsync(_history.EraseAsync);
    }

    private async Task CheckExportAsync(int[]? expected)
    {
        var (file, hasProblems) = await Site.Connect().ExportAsync(random.Pick(Id, null));
        var state = await _history.ReadFileAsync(file);
        hasProblems.ShouldBe(state is null);

        // An export leaves out a snapshot of lost events, even if a recovery fails because of it.
        if (expected is null && state is not null) _history.RequirePastState(state);
        else state.ShouldBe(expected);
    }

    /// <summary>A former actor goes on. It may be rejected, but must do no harm.</summary>
    private async Task WakeAsync()
    {
        if (_actors.Count == 0) return;
        var actor = random.Pick(_actors);
        var saved = actor.Incarnation.Snapshot?.SequenceNr ?? 0;
        var (name, work) = random.Pick<(string, Func<Task>)>(
            ("writes", () => _history.WriteAsync(actor, 1)),
            ("saves", () => actor.SaveAsync(actor.State)),
            ("deletes events", () => actor.DeleteEventsAsync(saved)),
            ("deletes snapshots", () => actor.DeleteSnapshotsAsync(saved - 1)));
        _history.Steps.Add($"actor {_actors.IndexOf(actor)} {name}");
        await FakeJournal.SucceedsAsync(work());
        _history.States.Add(_history.State);
    }

    /// <summary>An actor deletes all its data, but its successor is faster. The deletes must happen, and spare the later data.</summary>
    private async Task HandOverAsync()
    {
        await _history.WriteAsync();
        var leaving = await _history.SaveAsync();
        await _history.WriteAsync();
        await _history.SaveAsync();
        await leaving.DeleteEventsAsync(long.MaxValue);
        await leaving.DeleteSnapshotsAsync(long.MaxValue);
        var left = await new MultiClusterQueries(Site.Connect().Journal, IsLive: false)
            .ByPersistenceIdAsync(Id, 0, long.MaxValue).ListAsync();
        left.Select(found => ListActor.GetSerial(found.Event)).ShouldBe(_history.State[leaving.State.Length..]);
        var older = SnapshotCriteria.All with { MaxSequenceNr = leaving.State.Length };
        (await Site.Connect().Snapshots.LoadAsync(new(Id), older, default)).ShouldBeNull();
    }

    /// <summary>An ID that has replaced all its earlier data needs only its own cluster.</summary>
    private async Task LeaveAsync()
    {
        await _history.SettleAsync();
        await ReplaceAllAsync(Site.Connect());
        _leftTo = await FindOwnerAsync();
        Site.Stopped.UnionWith(Site.Clusters.Keys.Where(name => name != _leftTo));
        if (!_mayNameEmptyCluster) await ReplaceAllAsync(Site.ConnectToAll());
        Site.Stopped.Clear();
        _leftAt = _history.States.Count;
    }

    private async Task ReplaceAllAsync(PluginProcess process)
    {
        var actor = await process.StartAsync(Id);
        await _history.WriteAsync(actor, 1);
        await actor.SaveAsync(actor.State);
        await actor.DeleteEventsAsync(actor.State.Length);
        await actor.DeleteSnapshotsAsync(actor.State.Length - 1);
    }

    /// <summary>Half an erasure gives no half state, and takes no write, even if the ID moves meanwhile.</summary>
    private async Task InterruptErasureAsync()
    {
        var actor = await _history.SaveAsync();
        await Site.InterruptRepeatedlyAsync(within: 64, hook => Site.Connect(hook).EraseAsync(Id, default));
        if (random.OneIn(2)) await _history.DoAsync(Site.GrowAsync);
        var recovery = Site.RecoverAsync(Id);
        if (await FakeJournal.SucceedsAsync(recovery))
        {
            if ((await recovery).Length > 0) (await recovery).ShouldBe(_history.State);
        }
        else
        {
            await random.Pick(actor, new(Site.Connect(), Id)).PersistAsync(-1).ShouldFailAsync();
            await actor.SaveAsync(actor.State).ShouldFailAsync();
            var deleter = new IdDeleter(Site.Connect().Journal, Id, actor: null);
            await deleter.DeleteAsync(1, mayExceed: null, default).ShouldFailAsync();
            var query = new MultiClusterQueries(Site.Connect().Journal, IsLive: false)
                .ByPersistenceIdAsync(Id, 0, long.MaxValue).ListAsync();
            if (await Record.ExceptionAsync(() => query) is not UnknownOffsetException) (await query).ShouldBeEmpty();
        }

        await _history.EraseAsync();
    }

    /// <summary>An old snapshot reaches the new cluster. It must not hide the one that has replaced the deleted events.</summary>
    private async Task SaveLateAsync()
    {
        await _history.WriteAsync();
        var early = _history.State;
        await ReplaceAllAsync(Site.Connect());
        await Site.GrowAsync();
        await _history.SettleAsync();
        var process = Site.Connect();
        var actor = await process.StartAsync(Id);
        await new SnapshotSaver(process.Snapshots).SaveAsync(Id, early.Length, ListActor.ToSnapshot(early), actor.Incarnation, default);
        await _history.StartAsync();
        var wanted = SnapshotCriteria.All with { MaxSequenceNr = early.Length };
        (await process.Snapshots.LoadAsync(new(Id), wanted, default)).ShouldNotBeNull().Snapshot.SequenceNr.ShouldBe(early.Length);
    }

    /// <summary>Snapshots with a prefix of their own can serve a new journal, but never another incarnation in the same journal.</summary>
    private async Task ReplaceEventsAsync()
    {
        if (Site.Keys.Length == 1) return;
        await _history.SaveAsync();
        var moved = new PluginProcess([new("new"), Site.Keys[1]], keys => new(Site.Link(["first"]), keys));
        (await moved.StartAsync(Id)).State.ShouldBe(_history.State);
        var length = _history.State.Length;
        await new IdEraser(Site.Connect().Journal, Id).EraseAsync(waitsForFiles: false, default);
        _history.OnErased();
        await Site.RecoverAsync(Id).ShouldFailAsync();
        await _history.WriteAsync(new(Site.Connect(), Id), Math.Max(1, length + random.Next(-1, 2)));
        await _history.StartAsync();
        await CheckExportAsync(_history.State);
    }

    /// <summary>A corrupt record stops no move, and does not make its ID look new. An erasure repairs it.</summary>
    private async Task DamageRecordAsync()
    {
        await _history.SaveAsync();

        // A known defect: a corrupt record in an ID's new cluster keeps an unfinished move from settling.
        await _history.SettleAsync();
        await Site.DamageAsync(Site.List("h")[0]);
        if (random.OneIn(2)) await Site.DamageAsync(random.Pick(Site.List("s")));
        await Site.GrowAsync();
        await _history.SettleAsync();
        var error = await Record.ExceptionAsync(() => Site.RecoverAsync(Id));
        Check.That(error is QuorumException or InvalidDataException, error);
        await _history.BeginAgainAsync();
        await _history.StartAsync();
    }
}
