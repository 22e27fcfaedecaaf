using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.Ids;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Lives;

/// <summary>
/// Ids write, save, delete and are erased, while the servers are upgraded and the journal grows. Work is interrupted and run again, and
/// commands arrive again much later. No fault excuses an error, so all answers, reports and keys must be those of a plain model.
/// </summary>
internal sealed class LifeSearch(Random random)
{
    private readonly JournalSite _site = new(random, random.Next(FeatureLevel.Appends - 1, FeatureLevel.Current + 1));
    private readonly Life[] _lives = [new($"short-{random.Next()}"), new($"{new string('l', 200)}{random.Next()}")];
    private readonly List<(LevelCluster Cluster, ReadOnlyMemory<byte> Command)> _repeatable = [];
    private int _serial;

    /// <summary>Interrupted deletes and those of earlier releases leave index keys, which only an erasure from the files finds.</summary>
    private bool _mayHaveStrayEntries;

    [SearchKind("lives", seeds: 4)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 20, random => new LifeSearch(random).RunAsync());

    private async Task RunAsync()
    {
        _mayHaveStrayEntries = _site["first"].Level <= FeatureLevel.Appends;
        _site.OnCommand = Remember;
        for (var step = 0; step < 30; step++)
        {
            if (random.OneIn(10)) _site.Upgrade(_site.Level + 1);
            if (random.OneIn(10)) await MoveAsync();
            if (_site.Level == FeatureLevel.JournalClusters && random.OneIn(6)) await UpgradeOneAsync();
            var act = random.Pick<Func<Life, Task>>(
                WriteAsync, WriteAsync, SaveAsync, SaveAsync, DeleteEventsAsync, DeleteEventsAsync, DeleteSnapshotsAsync, EraseAsync);
            await act(random.Pick(_lives));
            foreach (var (cluster, command) in _repeatable.Where(_ => random.OneIn(10))) cluster.Propose(command);
            await CheckAsync(_site);
            if (random.OneIn(6)) await CopyAsync();
        }
    }

    private void Remember(LevelCluster cluster, ReadOnlyMemory<byte> command)
    {
        Command.TryDecode(command, out var kind, out var request).ShouldBeTrue();
        if (kind == CommandKind.PurgeJournal && random.OneIn(8))
            throw new QuorumException(random.Pick(QuorumError.NoLeader, QuorumError.OutcomeUnknown), "the leader has changed");

        // Permissions are checked for these keys.
        if (Command.IsForJournal(kind))
            _site.Keys.Select(keys => keys.Prefix).ShouldContain(JournalCommands.ReadKeys(kind, request)!.Prefix);
        var isRepeatable = kind == CommandKind.ChangeJournal
            ? cluster.Level >= FeatureLevel.IdRecords && JournalChange.Read(request)!.Step is not IdErasure
            : cluster.Level >= FeatureLevel.JournalClusters && kind is CommandKind.MapJournal or CommandKind.DeleteEvents;
        if (isRepeatable) _repeatable.Add((cluster, command));
    }

    /// <summary>A move cannot settle while one of its clusters has no records.</summary>
    private Task UpgradeOneAsync()
    {
        random.Pick(_site.Clusters.Values.ToList()).Raise(FeatureLevel.Current);
        return _site.Connect().SettleAsync();
    }

    private Task MoveAsync() => random.OneIn(3) ? _site.Connect().SettleAsync() : _site.GrowAsync();

    private async Task DisturbAsync(Func<PluginProcess, Task> work)
    {
        if (random.OneIn(6))
        {
            if (await JournalSite.SucceedsAsync(work(_site.Connect(_site.Interrupt())))) return;
            _mayHaveStrayEntries = true;
        }

        await work(_site.Connect(random.OneIn(6) ? _site.Overtake(MoveAsync) : null));
    }

    /// <summary>Ids that write together share their index keys.</summary>
    private async Task WriteAsync(Life first)
    {
        var process = _site.Connect();
        var writers = random.OneIn(2) ? _lives : [first];
        var actors = await Task.WhenAll(writers.Select(life => process.StartAsync(life.Id)));
        await Task.WhenAll(writers.Zip(actors, (life, actor) =>
        {
            int[] serials = [++_serial, .. random.Few(8, () => ++_serial)];
            life.Events = [.. life.Events, .. serials];
            return actor.PersistAsync(serials);
        }));
    }

    private Task SaveAsync(Life life)
    {
        life.Snapshots.Add(life.Events.Length);
        var isTool = _site.Keys.Length == 1 && life.Events.Length > 0 && random.OneIn(4);
        return DisturbAsync(async process => await (isTool
            ? new SnapshotSaver(process.Snapshots).SaveAsync(life.Id, life.Events.Length, ListActor.ToSnapshot(life.Events), null, default)
            : (await process.StartAsync(life.Id)).SaveAsync(life.Events)));
    }

    private async Task DeleteEventsAsync(Life life)
    {
        var to = random.Pick(life.Snapshots.Max, life.Events.Length, life.Events.Length + 1, random.Next(life.Events.Length + 1));
        if (random.OneIn(3))
        {
            await DisturbAsync(process => new IdDeleter(process.Journal, life.Id, actor: null).DeleteAsync(to, mayExceed: null, default));
        }
        else if (to <= life.Events.Length)
        {
            await DisturbAsync(async process => await (await process.StartAsync(life.Id)).DeleteEventsAsync(to));
        }
        else
        {
            (await JournalSite.SucceedsAsync((await _site.Connect().StartAsync(life.Id)).DeleteEventsAsync(to))).ShouldBeFalse();
            return;
        }

        life.DeletedTo = Math.Clamp(to, life.DeletedTo, life.Events.Length);
    }

    private async Task DeleteSnapshotsAsync(Life life)
    {
        // The plugin lets no delete of events overlap that of the last snapshot.
        _repeatable.Clear();
        var (criteria, from, to) = DrawCriteria(life);
        var process = _site.Connect();
        var actor = await process.StartAsync(life.Id);
        var deleter = new SnapshotDeleter(process.Snapshots, life.Id, random.OneIn(2) ? actor.Incarnation : null);
        try
        {
            await deleter.DeleteAsync(criteria, default);
        }
        catch (QuorumException e) when (e.Error == QuorumError.UpgradeNeeded && life.DeletedTo > 0 && life.Snapshots.Max <= to)
        {
            // The record cannot move, so it goes on asking for the snapshot.
            _site.Clusters.Values.ShouldContain(cluster => cluster.Level < FeatureLevel.IdRecords);
            _repeatable.Clear();
            return;
        }

        life.Snapshots.RemoveWhere(number => number >= from && number <= to);
        _repeatable.Clear();
        if (random.OneIn(2)) return;
        life.DeletedTo = random.Next(life.DeletedTo, life.Events.Length + 1);
        await actor.DeleteEventsAsync(life.DeletedTo);
    }

    private (SnapshotCriteria Criteria, int From, int To) DrawCriteria(Life life)
    {
        var from = random.Pick([0, 0, life.DeletedTo + 1, .. life.Snapshots]);
        var to = random.Pick([int.MaxValue, life.DeletedTo, .. life.Snapshots]);
        var criteria = random.OneIn(2)
            ? SnapshotCriteria.All with { MinSequenceNr = from, MaxSequenceNr = to }
            : SnapshotCriteria.All with { MinTimestamp = new(from, DateTimeKind.Utc), MaxTimestamp = new(to, DateTimeKind.Utc) };
        return (criteria, from, to);
    }

    private async Task EraseAsync(Life life)
    {
        var name = KeyName.Of(life.Id);
        var purges = _site.Level >= FeatureLevel.JournalClusters && random.OneIn(2);
        var events = _site.List("e").FindAll(Mentions);
        var isDamaged = _site.Clusters.Count == 1 && events.Count > 0 && random.OneIn(4);
        if (isDamaged) await _site.DamageAsync(random.Pick(events));
        if (!isDamaged && random.OneIn(4)) await DisturbAsync(process => process.EraseAsync(life.Id, default));
        else await EraseAndReportAsync(life, purges, isDamaged, _site.List("s").Count(Mentions));
        _site.List(_mayHaveStrayEntries ? "dehnsu" : "adehnstu").Count(Mentions).ShouldBe(0);
        _lives[Array.IndexOf(_lives, life)] = new(life.Id);
        if (!purges) return;
        await EraseAndReportAsync(new(life.Id), purges, isDamaged: false, snapshots: 0);
        _site.List("at").Count(Mentions).ShouldBe(0);

        bool Mentions(KeyValue entry) => entry.Key.Span.IndexOf(name.Span) >= 0 || entry.Value.Span.IndexOf(name.Span) >= 0;
    }

    private async Task EraseAndReportAsync(Life life, bool purges, bool isDamaged, int snapshots)
    {
        var process = _site.Connect();
        var isSlow = purges && random.OneIn(4);
        var isErasedElsewhere = false;
        HashSet<string> awaited = [];
        foreach (var cluster in _site.Clusters.Values) cluster.PurgeReports = isSlow ? 2 : 0;
        var eraser = new IdEraser(process.Journal, life.Id)
        {
            Snapshots = process.Routers.ElementAtOrDefault(1),
            OnWaiting = (cluster, _) => awaited.Add(cluster),
            EraseElsewhereAsync = async () =>
            {
                if (_site.Level >= FeatureLevel.IdRecords) (await JournalSite.SucceedsAsync(_site.RecoverAsync(life.Id))).ShouldBeFalse();
                isErasedElsewhere = true;
            },
        };
        var report = await eraser.EraseAsync(purges, default);
        isErasedElsewhere.ShouldBeTrue();
        if (!isDamaged) report.Events.ShouldBe(life.Events.Length - life.DeletedTo);
        report.Snapshots.ShouldBe(snapshots);
        report.HasLeftFiles.ShouldBe(purges);
        foreach (var cluster in report.Clusters) (_site[cluster].PurgeReports < 0).ShouldBe(purges);
        awaited.Count.ShouldBe(isSlow ? report.Clusters.Count : 0);
    }

    private async Task CopyAsync()
    {
        var (file, hasProblems) = await _site.Connect().ExportAsync();
        hasProblems.ShouldBeFalse();
        var copy = new JournalSite(random);
        if (random.OneIn(4)) await copy.GrowAsync();
        var first = await copy.Connect().ImportAsync(file);
        first.Imported.ShouldBe(_lives.Sum(life => life.Events.Length - life.DeletedTo));
        first.Snapshots.ShouldBe(_lives.Sum(life => life.Snapshots.Count));
        first.IncompleteIds.Order().ShouldBe(_lives.Where(life => life.Snapshots.Max < life.DeletedTo).Select(life => life.Id).Order());
        first.EditedIds.ShouldBeEmpty();
        var again = await random.Pick(copy, _site).Connect().ImportAsync(file);
        (again.Imported, again.Skipped, again.Snapshots).ShouldBe((0, first.Imported, 0));
        await CheckAsync(copy);
        (await copy.Connect().ExportAsync()).File.Count.ShouldBe(file.Count);
    }

    private async Task CheckAsync(JournalSite site)
    {
        var process = site.Connect();
        var tag = random.OneIn(2) ? null : ListActor.GetTag(random.Next());
        var found = await process.QueryAsync(tag);
        foreach (var life in _lives)
        {
            var (criteria, from, to) = random.OneIn(4) ? DrawCriteria(life) : (SnapshotCriteria.All, 0, int.MaxValue);
            var saved = life.Snapshots.LastOrDefault(number => number >= from && number <= to);

            // Until a move has settled, it refuses a recovery that passes over the snapshot of the deleted events.
            if (site.Clusters.Count > 1 && saved < life.DeletedTo) (criteria, saved) = (SnapshotCriteria.All, life.Snapshots.Max);
            var actor = await new ListActor(process, life.Id).RecoverAsync(criteria);
            actor.State.ShouldBe([.. life.Events[..saved], .. life.Events[Math.Max(saved, life.DeletedTo)..]]);
            actor.Incarnation.Head.ShouldBe(life.Events.Length);
            found.Where(next => next.PersistenceId == life.Id).Select(next => ListActor.GetSerial(next.Event))
                .ShouldBe(life.Events[life.DeletedTo..].Where(serial => tag is null || ListActor.GetTag(serial) == tag));
        }

        site.RequireNoStrayChunks();
    }

    private sealed record Life(string Id)
    {
        public int[] Events { get; set; } = [];

        public int DeletedTo { get; set; }

        public SortedSet<int> Snapshots { get; } = [];
    }
}
