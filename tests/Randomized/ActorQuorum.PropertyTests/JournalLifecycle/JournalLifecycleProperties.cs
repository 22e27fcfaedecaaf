using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>
/// Actors write, save snapshots, delete and are erased, while the journal grows. Some begin with old data. Operations are interrupted
/// and retried, and commands are delivered again much later. All results, reports and keys must equal those of a model.
/// </summary>
internal sealed class JournalLifecycleProperties(Random random)
{
    private readonly FakeJournal _site = new(random, random.Next(FeatureLevel.Appends - 1, FeatureLevel.Current + 1));
    private readonly ModelId[] _ids = [new($"short-{random.Next()}"), new($"{new string('l', 200)}{random.Next()}")];
    private readonly List<(FakeJournalCluster Cluster, ReadOnlyMemory<byte> Command)> _repeatable = [];
    private int _serial;

    /// <summary>Interrupted deletes and those of earlier releases leave index keys, which only an erasure from the files finds.</summary>
    private bool _mayHaveStrayEntries;

    [PropertyTest("journal-lifecycle-model", seeds: 4)]
    public static void The_journal_equals_its_model_despite_retries_moves_and_upgrades(ulong seed) =>
        FakeJournal.Run(seed, rounds: 20, random => new JournalLifecycleProperties(random).RunAsync());

    private async Task RunAsync()
    {
        _mayHaveStrayEntries = _site["first"].Level <= FeatureLevel.Appends;
        _site.OnCommand = Remember;
        for (var step = 0; step < 30; step++)
        {
            if (random.OneIn(10)) _site.Upgrade(_site.Level + 1);
            if (random.OneIn(10)) await MoveAsync();
            var act = random.Pick<Func<ModelId, Task>>(
                WriteAsync, WriteAsync, SaveAsync, SaveAsync, DeleteEventsAsync, DeleteEventsAsync, DeleteSnapshotsAsync, EraseAsync);
            await act(random.Pick(_ids));
            foreach (var (cluster, command) in _repeatable.Where(_ => random.OneIn(10))) cluster.Propose(command);
            await CheckAsync(_site);
            if (random.OneIn(6)) await CopyAsync();
        }
    }

    private void Remember(FakeJournalCluster cluster, ReadOnlyMemory<byte> command)
    {
        Command.TryDecode(command, out var kind, out var request).ShouldBeTrue();
        if (kind == CommandKind.PurgeJournal && random.OneIn(8))
            throw new QuorumException(random.Pick(QuorumError.NoLeader, QuorumError.OutcomeUnknown), "the leader has changed");

        // Permissions are checked for these keys.
        if (Command.IsForJournal(kind))
            _site.Keys.Select(keys => keys.Prefix).ShouldContain(JournalCommands.ReadKeyLayout(kind, request)!.Prefix);
        var isRepeatable = kind == CommandKind.ChangeJournal
            ? cluster.Level >= FeatureLevel.IdRecords && JournalChange.Read(request)!.Step is not (BeginErasureStep or AnnounceErasureStep)
            : cluster.Level >= FeatureLevel.JournalClusters && kind is CommandKind.MapJournal or CommandKind.DeleteEvents;
        if (isRepeatable) _repeatable.Add((cluster, command));
    }

    /// <summary>Today's deletes need the records to move, which those of an old plugin do not.</summary>
    private void UpgradeIfMoved()
    {
        if (_site.Clusters.Count > 1) _site.Upgrade(FeatureLevel.Current);
    }

    private Task MoveAsync() => random.OneIn(3) ? _site.Connect().SettleAsync() : _site.GrowAsync();

    private async Task DisturbAsync(Func<PluginProcess, Task> work)
    {
        if (random.OneIn(6))
        {
            if (await FakeJournal.SucceedsAsync(work(_site.Connect(_site.Interrupt())))) return;
            _mayHaveStrayEntries = true;
        }

        await work(_site.Connect(random.OneIn(6) ? _site.Overtake(MoveAsync) : null));
    }

    /// <summary>Ids that write together share their index keys.</summary>
    private async Task WriteAsync(ModelId first)
    {
        var process = _site.Connect();
        var writers = random.OneIn(2) ? _ids : [first];
        var actors = await Task.WhenAll(writers.Select(id => process.StartAsync(id.Id)));
        await Task.WhenAll(writers.Zip(actors, (id, actor) =>
        {
            int[] serials = [++_serial, .. random.Few(8, () => ++_serial)];
            id.Events = [.. id.Events, .. serials];
            return actor.PersistAsync(serials);
        }));
    }

    private Task SaveAsync(ModelId id)
    {
        id.Snapshots.Add(id.Events.Length);
        var isTool = _site.Keys.Length == 1 && id.Events.Length > 0 && random.OneIn(4);
        return DisturbAsync(async process => await (isTool
            ? new SnapshotSaver(process.Snapshots).SaveAsync(id.Id, id.Events.Length, ListActor.ToSnapshot(id.Events), null, default)
            : (await process.StartAsync(id.Id)).SaveAsync(id.Events)));
    }

    private async Task DeleteEventsAsync(ModelId id)
    {
        var to = random.Pick(id.Snapshots.Max, id.Events.Length, id.Events.Length + 1, random.Next(id.Events.Length + 1));
        if (_site.Level < FeatureLevel.IdRecords)
        {
            await _site.DeleteEventsAsync(await _site.Connect().StartAsync(id.Id), id.Id, to);
        }
        else if (random.OneIn(3))
        {
            await DisturbAsync(process => new IdDeleter(process.Journal, id.Id, actor: null).DeleteAsync(to, mayExceed: null, default));
        }
        else if (to <= id.Events.Length)
        {
            await DisturbAsync(async process => await (await process.StartAsync(id.Id)).DeleteEventsAsync(to));
        }
        else
        {
            await (await _site.Connect().StartAsync(id.Id)).DeleteEventsAsync(to).ShouldFailAsync();
            return;
        }

        id.DeletedTo = Math.Clamp(to, id.DeletedTo, id.Events.Length);
    }

    private async Task DeleteSnapshotsAsync(ModelId id)
    {
        UpgradeIfMoved();

        // The plugin lets no delete of events overlap that of the last snapshot.
        _repeatable.Clear();
        var (criteria, from, to) = PickCriteria(id);
        var process = _site.Connect();
        var actor = await process.StartAsync(id.Id);
        var deleter = new SnapshotDeleter(process.Snapshots, id.Id, random.OneIn(2) ? actor.Incarnation : null);
        await deleter.DeleteAsync(criteria, default);
        id.Snapshots.RemoveWhere(number => number >= from && number <= to);
        _repeatable.Clear();
        if (random.OneIn(2)) return;
        id.DeletedTo = random.Next(id.DeletedTo, id.Events.Length + 1);
        await actor.DeleteEventsAsync(id.DeletedTo);
    }

    private (SnapshotCriteria Criteria, int From, int To) PickCriteria(ModelId id)
    {
        var from = random.Pick([0, 0, id.DeletedTo + 1, .. id.Snapshots]);
        var to = random.Pick([int.MaxValue, id.DeletedTo, .. id.Snapshots]);
        var criteria = random.OneIn(2)
            ? SnapshotCriteria.All with { MinSequenceNr = from, MaxSequenceNr = to }
            : SnapshotCriteria.All with { MinTimestamp = new(from, DateTimeKind.Utc), MaxTimestamp = new(to, DateTimeKind.Utc) };
        return (criteria, from, to);
    }

    private async Task EraseAsync(ModelId id)
    {
        UpgradeIfMoved();
        var name = KeyName.Of(id.Id);
        var purges = random.OneIn(2);
        var events = _site.List("e").FindAll(Mentions);
        var isDamaged = events.Count > 0 && random.OneIn(4);
        if (isDamaged) await _site.DamageAsync(random.Pick(events));
        if (!isDamaged && random.OneIn(4)) await DisturbAsync(process => process.EraseAsync(id.Id, default));
        else await EraseAndReportAsync(id, purges, isDamaged, _site.List("s").Count(Mentions));
        _site.List(_mayHaveStrayEntries ? "dehnsu" : "adehnstu").Count(Mentions).ShouldBe(0);
        _ids[Array.IndexOf(_ids, id)] = new(id.Id);
        if (!purges) return;
        await EraseAndReportAsync(new(id.Id), purges, isDamaged: false, snapshots: 0);
        _site.List("at").Count(Mentions).ShouldBe(0);

        bool Mentions(KeyValue entry) => entry.Key.Span.IndexOf(name.Span) >= 0 || entry.Value.Span.IndexOf(name.Span) >= 0;
    }

    private async Task EraseAndReportAsync(ModelId id, bool purges, bool isDamaged, int snapshots)
    {
        var process = _site.Connect();
        var isSlow = purges && random.OneIn(4);
        var isErasedElsewhere = false;
        HashSet<string> awaited = [];
        foreach (var cluster in _site.Clusters.Values) cluster.PurgeReports = isSlow ? 2 : 0;
        var eraser = new IdEraser(process.Journal, id.Id)
        {
            Snapshots = process.Routers.ElementAtOrDefault(1),
            OnWaiting = (cluster, _) => awaited.Add(cluster),
            EraseExternalSnapshotsAsync = async () =>
            {
                await _site.RecoverAsync(id.Id).ShouldFailAsync();
                isErasedElsewhere = true;
            },
        };
        var report = await eraser.EraseAsync(purges, default);
        isErasedElsewhere.ShouldBeTrue();
        if (!isDamaged) report.Events.ShouldBe(id.Events.Length - id.DeletedTo);
        report.Snapshots.ShouldBe(snapshots);
        report.HasLeftFiles.ShouldBe(purges);
        foreach (var cluster in report.Clusters) (_site[cluster].PurgeReports < 0).ShouldBe(purges);
        awaited.Count.ShouldBe(isSlow ? report.Clusters.Count : 0);
    }

    private async Task CopyAsync()
    {
        var (file, hasProblems) = await _site.Connect().ExportAsync();
        hasProblems.ShouldBeFalse();
        var copy = new FakeJournal(random);
        if (random.OneIn(4)) await copy.GrowAsync();
        var first = await copy.Connect().ImportAsync(file);
        first.Imported.ShouldBe(_ids.Sum(id => id.Events.Length - id.DeletedTo));
        first.Snapshots.ShouldBe(_ids.Sum(id => id.Snapshots.Count));
        first.IncompleteIds.Order().ShouldBe(_ids.Where(id => id.Snapshots.Max < id.DeletedTo).Select(id => id.Id).Order());
        first.EditedIds.ShouldBeEmpty();
        var again = await random.Pick(copy, _site).Connect().ImportAsync(file);
        (again.Imported, again.Skipped, again.Snapshots).ShouldBe((0, first.Imported, 0));
        await CheckAsync(copy);
        (await copy.Connect().ExportAsync()).File.Count.ShouldBe(file.Count);
    }

    private async Task CheckAsync(FakeJournal site)
    {
        var process = site.Connect();
        var tag = random.OneIn(2) ? null : ListActor.GetTag(random.Next());
        var found = await process.QueryAsync(tag);
        foreach (var id in _ids)
        {
            var (criteria, from, to) = random.OneIn(4) ? PickCriteria(id) : (SnapshotCriteria.All, 0, int.MaxValue);
            var saved = id.Snapshots.LastOrDefault(number => number >= from && number <= to);

            // Until a move has settled, it rejects a recovery that skips the snapshot of the deleted events.
            if (site.Clusters.Count > 1 && saved < id.DeletedTo) (criteria, saved) = (SnapshotCriteria.All, id.Snapshots.Max);
            var actor = await new ListActor(process, id.Id).RecoverAsync(criteria);
            actor.State.ShouldBe([.. id.Events[..saved], .. id.Events[Math.Max(saved, id.DeletedTo)..]]);
            actor.Incarnation.Head.ShouldBe(id.Events.Length);
            found.Where(next => next.PersistenceId == id.Id).Select(next => ListActor.GetSerial(next.Event))
                .ShouldBe(id.Events[id.DeletedTo..].Where(serial => tag is null || ListActor.GetTag(serial) == tag));
        }

        site.RequireNoStrayChunks();
    }

    private sealed record ModelId(string Id)
    {
        public int[] Events { get; set; } = [];

        public int DeletedTo { get; set; }

        public SortedSet<int> Snapshots { get; } = [];
    }
}
