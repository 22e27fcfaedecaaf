using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>
/// Repeats one operation on copies of the same clusters, and disturbs it at each of its requests in turn. A move or the actor's own work
/// must not fail it, and it must neither leave data of an erased persistence ID nor harm the next incarnation.
/// </summary>
internal sealed class ConcurrentWriteProperties(
    Random random, ConcurrentWriteProperties.Work work, ConcurrentWriteProperties.Trouble trouble)
{
    private static readonly (Work Work, Trouble Trouble)[] s_pairs =
    [
        .. from work in Enum.GetValues<Work>()
           from trouble in Enum.GetValues<Trouble>()
           where trouble switch
           {
               Trouble.OwnWork => work is Work.Save or Work.DeleteEvents or Work.Settle,

               // A known defect: an erasure can report success if an endpoint begins to lead to another cluster while it runs.
               Trouble.WrongCluster => work is Work.Write or Work.Save or Work.Recover,
               Trouble.Restore => work is Work.Settle,
               _ => true,
           }
           select (work, trouble),
    ];

    private readonly IdHistory _history = new(random, FeatureLevel.Current);
    private readonly bool _savesFirst = random.OneIn(2);
    private readonly bool _purges = random.OneIn(2);
    private Dictionary<string, FakeJournalCluster> _originals = [];
    private int[] _nextIncarnation = [];

    internal enum Work
    {
        Write,
        Save,
        DeleteEvents,
        DeleteOldSnapshots,
        DeleteAllSnapshots,
        Erase,
        Recover,
        Settle,
    }

    internal enum Trouble
    {
        Move,
        OwnWork,
        Erasure,
        NextIncarnation,
        WrongCluster,
        Restore,
    }

    private FakeJournal Site => _history.Site;

    private string Id => _history.Id;

    [PropertyTest("journal-write-interleavings", seeds: 1)]
    public static void A_disturbed_operation_takes_full_effect_or_does_no_harm(ulong seed) => FakeJournal.Run(
        seed, rounds: 1, async random =>
    {
        foreach (var (work, trouble) in s_pairs) await new ConcurrentWriteProperties(random, work, trouble).RunAsync();
    });

    private Task RunAsync() => _history.RunAsync(async () =>
    {
        await _history.DoAsync(_history.SaveAsync, _history.TrimAsync);
        await _history.WriteAsync();
        await _history.SaveAsync();
        if (work == Work.Settle || trouble == Trouble.WrongCluster || random.OneIn(2)) await _history.DoAsync(Site.GrowAsync);
        if (random.OneIn(3)) await _history.WriteAsync();
        var start = Site.Clusters.ToList();
        _history.Steps.Add("");

        // An erasure has many requests, and a move is costly.
        var stride = work == Work.Erase && trouble != Trouble.NextIncarnation ? 8 : trouble == Trouble.Move ? 3 : 1;
        for (var request = random.Next(stride); ; request += stride)
        {
            _history.Steps[^1] = $"saves first: {_savesFirst}, {work} meets {trouble} at request {request}";
            Site.Clusters.Clear();
            foreach (var (name, cluster) in start) Site.Clusters[name] = cluster.Copy();
            if (!await TryDisturbAsync(request)) return;
        }
    });

    /// <summary>Returns false if the operation has fewer requests.</summary>
    private async Task<bool> TryDisturbAsync(int request)
    {
        Func<Task> hook = () => Task.CompletedTask;
        var process = Site.Connect(() => hook());
        var actor = await process.StartAsync(Id);
        if (_savesFirst && work != Work.Settle) await actor.SaveAsync(actor.State);
        var saved = (int)actor.Incarnation.Snapshot!.SequenceNr;
        var backup = Site.Clusters.Values.Last().SaveBackup();
        var disturbing = Task.CompletedTask;
        hook = () =>
        {
            if (request-- == 0) return disturbing = DisturbAsync(actor, backup);
            return trouble == Trouble.OwnWork ? Task.CompletedTask : disturbing;
        };
        var working = WorkAsync(process, actor, saved);
        var succeeds = await FakeJournal.SucceedsAsync(working);
        hook = () => Task.CompletedTask;
        await disturbing;
        if (request >= 0 || trouble is Trouble.Move or Trouble.OwnWork) await working;
        if (request >= 0) return false;

        if (trouble == Trouble.WrongCluster) ReturnOriginals();
        if (trouble is Trouble.Erasure or Trouble.NextIncarnation) await RequireNextIncarnationAsync(succeeds);
        else if (succeeds || work == Work.Settle) await RequireEffectAsync(actor, saved);
        return true;
    }

    private Task WorkAsync(PluginProcess process, ListActor actor, int saved) => work switch
    {
        Work.Write => actor.PersistAsync(-1),
        Work.Save => actor.SaveAsync(actor.State),
        Work.DeleteEvents => actor.DeleteEventsAsync(saved),
        Work.DeleteOldSnapshots => actor.DeleteSnapshotsAsync(saved - 1),
        Work.DeleteAllSnapshots => actor.DeleteSnapshotsAsync(long.MaxValue),
        Work.Erase => new IdEraser(process.Journal, Id) { Snapshots = process.Routers.ElementAtOrDefault(1) }.EraseAsync(_purges, default),
        Work.Recover => RecoverAsync(process),
        _ => process.SettleAsync(),
    };

    private async Task RecoverAsync(PluginProcess process)
    {
        var state = (await process.StartAsync(Id)).State;
        if (trouble is not (Trouble.Erasure or Trouble.NextIncarnation) || !state.SequenceEqual(_nextIncarnation))
            state.ShouldBe(_history.State);
    }

    private Task DisturbAsync(ListActor actor, Func<ulong, FakeJournalCluster> backup) => trouble switch
    {
        Trouble.Move => Site.Clusters.Count > 1 && random.OneIn(2) ? _history.SettleAsync() : Site.GrowAsync(),
        Trouble.OwnWork => ContinueAsync(actor),
        Trouble.WrongCluster => MisleadAsync(),
        Trouble.Restore => Site.RestoreAndAcceptAsync(Site.Clusters.Keys.Last(), backup),
        _ => BeginAgainAsync(),
    };

    private async Task ContinueAsync(ListActor actor)
    {
        await actor.PersistAsync(-1);
        if (work == Work.Save) return;
        await actor.SaveAsync(actor.State);
        await actor.DeleteSnapshotsAsync(actor.State.Length - 1);
    }

    private Task MisleadAsync()
    {
        _originals = new(Site.Clusters);
        var name = random.Pick("first", "c1", "c1");
        Site.Restore(name, random.OneIn(2) ? Site[name].SaveBackup() : id => new(id) { Level = Site.Level });
        return Task.CompletedTask;
    }

    /// <summary>An empty cluster must stay empty, or it could not be accepted.</summary>
    private void ReturnOriginals()
    {
        foreach (var (name, original) in _originals)
        {
            if (Site[name].Get(Site.Keys[0].Share) is null) Site[name].Revision.ShouldBe(1);
            Site.Clusters[name] = original;
        }
    }

    private async Task BeginAgainAsync()
    {
        var process = Site.Connect();
        await process.EraseAsync(Id, default);
        if (trouble == Trouble.Erasure) return;
        var actor = await process.StartAsync(Id);
        await actor.PersistAsync([.. _history.State.Select(serial => serial + 1000)]);
        await actor.SaveAsync(actor.State);
        _nextIncarnation = actor.State;
    }

    private async Task RequireNextIncarnationAsync(bool hasSucceeded)
    {
        var process = Site.Connect();
        var actor = await process.StartAsync(Id);
        if (trouble == Trouble.Erasure || (work == Work.Erase && hasSucceeded && actor.State.Length == 0))
        {
            Site.List("acehnsu").ShouldBeEmpty();
            return;
        }

        actor.State.ShouldBe(_nextIncarnation);
        (await process.QueryAsync()).Select(found => ListActor.GetSerial(found.Event)).ShouldBe(_nextIncarnation);

        // A known defect: no transaction spans two prefixes, so a rejected erasure can remove a snapshot of the next incarnation.
        var mayLackSnapshot = work == Work.Erase && !hasSucceeded && Site.Keys.Length > 1;
        if (!mayLackSnapshot) actor.Incarnation.Snapshot.ShouldNotBeNull();
    }

    private async Task RequireEffectAsync(ListActor actor, int saved)
    {
        var skipped = work switch { Work.Erase => actor.State.Length, Work.DeleteAllSnapshots => _history.DeletedTo, _ => 0 };
        (await Site.RecoverAsync(Id)).ShouldBe(actor.State[skipped..]);
        var snapshots = Site.List("s").ConvertAll(entry => PersistenceKeys.GetSnapshotSequenceNr(entry.Key));
        if (work == Work.Save) snapshots.ShouldContain(_history.State.Length);
        if (work == Work.DeleteOldSnapshots) snapshots.Min().ShouldBe(saved);
        if (work == Work.DeleteAllSnapshots) snapshots.ShouldBeEmpty();
        if (work == Work.DeleteEvents) Site.List("e").Count(entry => PersistenceKeys.GetSequenceNr(entry.Key) <= saved).ShouldBe(0);
        if (work == Work.Erase) Site.List("acehnsu").ShouldBeEmpty();
    }
}
