using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Locks;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.PropertyTests.Rollbacks;

/// <summary>
/// Restores some or all data directories from different moments while applications keep running, and often crashes the first leader too.
/// Each application that has seen lost history must notice, and fencing tokens must rise unless whole disks were rolled back. If nothing
/// was lost, no application may be interrupted.
/// </summary>
internal sealed class RollbackProperties(SimulatedCluster cluster, RollbackProperties.Scenario scenario)
{
    /// <summary>Enough that the applications' own writes do not let the revision catch up before all of them have reconnected.</summary>
    private const int LostRevisions = 30;

    private static readonly TimeSpan s_pauseTime = TimeSpan.FromSeconds(3);
    private static readonly QuorumLockOptions s_lockOptions = new() { TimeToLive = TimeSpan.FromSeconds(15), Holder = "holder" };

    private readonly List<DirectoryCopy[]> _backups = [];
    private readonly bool _continuesAfterRestore = cluster.Random.Next(4) == 0;
    private readonly bool _losesEvents = cluster.Random.Next(4) != 0;
    private Observers _observers = null!;
    private int _lastValue;

    internal enum Scenario
    {
        Restart,
        Move,
        MinorityFromFiles,
        AllFromFiles,
        MoveThenAllFromFiles,
        AllFromDisks,
    }

    private bool LosesHistory => scenario >= Scenario.AllFromFiles;

    private Observers.Reader[] Readers => [_observers.Watch, _observers.TagQuery, _observers.IdQuery];

    [PropertyTest("rollbacks", 24)]
    public static void Run(ulong seed)
    {
        var nodes = seed % 5 == 0 ? 1 : (seed % 7) switch { 0 => 5, 2 => 2, _ => 3 };
        new RollbackProperties(new(nodes, seed), (Scenario)(seed % 6)).Run();
    }

    /// <summary>The last handled event is deleted. The projection stops only if the backup is older than that event.</summary>
    [PropertyTest("projection-rollbacks", 8)]
    public static void RunWithDelete(ulong seed) => new RollbackProperties(new(1, seed), Scenario.AllFromFiles).RunWithDelete();

    private void RunWithDelete()
    {
        cluster.RunUntilLeader();
        _observers = new(cluster, _continuesAfterRestore);
        cluster.RunFor(TimeSpan.FromSeconds(2));
        WriteAndAwaitReaders();
        cluster.Run(program => new IdDeleter(Observers.OpenJournal(program), Observers.PersistenceId, null).DeleteAsync(1, null, default));
        _backups.Add([cluster.Nodes[0].CopyDirectory()]);
        for (var i = 0; i < LostRevisions; i++) cluster.Run(program => program.Store.PutAsync("other", ""));
        cluster.RunFor(TimeSpan.FromSeconds(3));
        if (_losesEvents) WriteAndAwaitReaders();
        Apply(scenario);
        cluster.RunFor(TimeSpan.FromSeconds(20));
        Write();
        CheckProjection();
    }

    private void Run()
    {
        cluster.RunUntilLeader();
        _observers = new(cluster, _continuesAfterRestore);
        var formerHolder = cluster.StartProgram("former-holder");
        var released = Acquire(formerHolder, "released");
        cluster.RunFor(TimeSpan.FromSeconds(2));
        for (var moment = 0; moment < 2; moment++)
        {
            if (moment == 0 || _losesEvents) WriteAndAwaitReaders();
            _backups.Add([.. cluster.Nodes.Select(node => node.CopyDirectory())]);
        }

        if (scenario == Scenario.MoveThenAllFromFiles) Apply(Scenario.Move);
        for (var i = 0; i < LostRevisions; i++) cluster.Run(program => program.Store.PutAsync("other", ""));
        formerHolder.Run(_ => released.ReleaseAsync());
        var holder = cluster.StartProgram("holder");
        var held = Acquire(holder, "held");
        var idle = cluster.StartProgram("idle");
        idle.Run(program => program.Store.GetAsync("other"));
        CrashLeader();
        var term = cluster.RunUntilLeader().Term;
        cluster.RunFor(TimeSpan.FromSeconds(3));
        if (_losesEvents) WriteAndAwaitReaders();
        if (scenario == Scenario.MinorityFromFiles && cluster.Nodes.Count > 2) RestoreBesidePausedLeader();
        Apply(scenario);
        CheckFirstWriteNotices(idle);
        if (scenario == Scenario.AllFromDisks) cluster.RunFor(TimeSpan.FromSeconds(3));
        CheckOldResultsAreNoRollback();
        Write();

        // The backup has revived this lock's key, whose lease must no longer be renewed.
        var token = Acquire(cluster.StartProgram("next-holder"), "released").FencingToken;
        cluster.RunFor(TimeSpan.FromSeconds(13));
        var isHeld = holder.Run(_ => Task.FromResult(held.IsHeld));
        Check(isHeld != LosesHistory, "OnlyLostLocksEnd", $"expected IsHeld to be {!LosesHistory}");
        CheckNumbers(held.FencingToken, token, term);
        CheckReaders();
        CheckProjection();
    }

    private static QuorumLock Acquire(SimulatedProgram holder, string name) =>
        holder.Run(program => new QuorumLocks(program.Store, s_lockOptions with { Time = program.Time }).AcquireAsync(name));

    private void Apply(Scenario step)
    {
        if (step >= Scenario.MinorityFromFiles) cluster.Invariants.AllowForks();
        foreach (var node in cluster.Nodes) cluster.Crash(node);
        var copiedCount = step == Scenario.Restart ? 0 : step == Scenario.MinorityFromFiles ? cluster.Nodes.Count / 2 : cluster.Nodes.Count;
        foreach (var (index, node) in cluster.Nodes.Index().Take(copiedCount))
        {
            if (step != Scenario.Move) cluster.RestoreCopy(node, _backups[cluster.Random.Next(_backups.Count)][index]);
            node.HasCopiedFiles = step != Scenario.AllFromDisks;
        }

        // Sometimes the smallest majority of originals must commit a write before the other members start.
        var startsMajorityFirst = 2 * copiedCount < cluster.Nodes.Count && cluster.Random.Next(2) == 0;
        foreach (var (index, node) in (startsMajorityFirst ? cluster.Nodes.Reverse() : cluster.Nodes).Index())
        {
            cluster.RunFor(TimeSpan.FromMilliseconds(cluster.Random.Next(300)));
            cluster.Restart(node);
            if (startsMajorityFirst && index == cluster.Nodes.Count / 2) PutOnLeader("majority");
        }

        if (cluster.Random.Next(2) == 0) CrashLeader();
        cluster.RunUntilLeader();
    }

    /// <summary>
    /// A paused leader misses an election and a write, and then meets only members that were restored from older files. Together they are
    /// a majority, but they must neither commit nor confirm a read.
    /// </summary>
    private void RestoreBesidePausedLeader()
    {
        cluster.RunUntilConverged();
        var former = cluster.RunUntilLeader();
        var backups = cluster.Nodes.Where(node => node != former).Select(node => (Node: node, Files: node.CopyDirectory())).ToList();
        var resumesAt = cluster.Now + s_pauseTime;
        cluster.Isolate(former);
        cluster.Pause(former, s_pauseTime);
        cluster.RunUntil(() => cluster.Leader is { } leader && leader != former, "the other members elect a leader");
        PutOnLeader("missed");

        cluster.Invariants.AllowForks();
        foreach (var (node, _) in backups) cluster.Crash(node);
        cluster.RunFor(resumesAt - cluster.Now - TimeSpan.FromMilliseconds(100));
        foreach (var (node, files) in backups.Take(cluster.Nodes.Count / 2))
        {
            cluster.RestoreCopy(node, files);
            node.HasCopiedFiles = true;
            cluster.Restart(node);
        }

        cluster.Heal();
        SimulatedRequest[] requests = [cluster.Get(former, "missed"), cluster.Put(former, "later", "")];
        cluster.RunFor(TimeSpan.FromSeconds(2));
        Check(!requests.Any(request => request.Result is { IsSuccess: true }), "CopiesCompleteNoQuorum", "the former leader has served");

        foreach (var (node, _) in backups.Skip(cluster.Nodes.Count / 2)) cluster.Restart(node);
        cluster.RunUntil(() => cluster.Nodes.All(node => !node.HasCopiedFiles), "the copies have caught up");
        cluster.RunUntilConverged();
        Check(cluster.Nodes.All(node => node.Content.ContainsKey("missed")), "AcknowledgedWritesSurvive", "a member lacks the write");
    }

    private void PutOnLeader(string key)
    {
        var put = cluster.Put(cluster.RunUntilLeader(), key, "");
        cluster.RunUntilEnded(put);
        Check(put.Result is { IsSuccess: true }, "OriginalsServe", $"the put of '{key}' has failed: {put.Message}");
    }

    private void CrashLeader()
    {
        cluster.RunUntil(() => cluster.Leader is not null, "a leader is elected without an operator");
        var leader = cluster.Leader!;
        cluster.RunFor(TimeSpan.FromMilliseconds(cluster.Random.Next(20)));
        cluster.Crash(leader);
        cluster.Restart(leader);
    }

    /// <summary>Stores the next number both as the length of a key's value and as an event's timestamp.</summary>
    private void Write() => cluster.Run(async program =>
    {
        var value = ++_lastValue;
        var head = await new EventReader(new(program.Store), Observers.Keys).ReadHighestAsync(KeyName.Of(Observers.PersistenceId), default);
        await program.Store.PutAsync(Observers.Key, new byte[value]);
        var write = new RecordWrite(Observers.PersistenceId, head.SequenceNr, default);
        write.Add([new(head.SequenceNr + 1, value, "", "", [], new(0, "", new byte[1]))], sizeBytes: 0);
        await new RecordCommitter(program.Store, Observers.Keys).CommitAsync([write]);
        await write.Task;
    });

    private void WriteAndAwaitReaders()
    {
        Write();
        cluster.RunUntil(
            () => Readers.All(reader => reader.Values.Contains(_lastValue)) && _observers.ReadModel.Contains(_lastValue),
            $"all applications have value {_lastValue}", withinSeconds: 20);

        // The projection stores its offset after its handler has returned.
        cluster.RunFor(TimeSpan.FromMilliseconds(300));
        cluster.RunUntilConverged();
    }

    private void CheckFirstWriteNotices(SimulatedProgram idle) => idle.Run(async program =>
    {
        var (store, stay) = (program.Store, program.Store.Gateway.Epoch!);
        await (program.Random.Next(2) == 0 ? store.DeleteAsync("other") : (Task)store.CompareAndSetAsync("new", 0, ""));
        await Task.Delay(TimeSpan.FromMilliseconds(200), program.Time);
        Check(stay.HasEnded == LosesHistory, "RollbacksAreNoticed", $"expected HasEnded to be {LosesHistory} after a write");
    });

    /// <summary>The retry of an idempotent write returns an old revision, and so can a serializable read.</summary>
    private void CheckOldResultsAreNoRollback() => cluster.StartProgram("retrier").Run(async program =>
    {
        var stay = program.Store.Gateway.Epoch!;
        var first = await program.Store.WithIdempotencyKey("once").PutAsync("retried", "");
        await program.Store.PutAsync("other", "");
        var retried = await program.Store.WithIdempotencyKey("once").PutAsync("retried", "");
        await program.Store.GetAsync("other", consistency: Consistency.Serializable);
        await Task.Delay(TimeSpan.FromMilliseconds(200), program.Time);
        Check(retried == first && !stay.HasEnded, "NoFalseRollback", $"the retry of revision {first} returned {retried}");
    });

    private void CheckNumbers(long oldToken, long token, long oldTerm)
    {
        var term = cluster.RunUntilLeader().Term;

        // Tokens can repeat after a rollback of whole disks (docs/reference/key-value-store.md, "Assumptions").
        if (scenario == Scenario.AllFromDisks) return;
        Check(token > oldToken && term > oldTerm, "TokensRise", $"token {oldToken} and term {oldTerm} became {token} and {term}");
        if (scenario is Scenario.Restart or Scenario.MinorityFromFiles)
            Check(token < 1000 && term < 1000, "OriginalsSkipNothing", $"found token {token} and term {term}");
    }

    private void CheckReaders()
    {
        var copied = _observers.Copy!.Current.Entries[Observers.Key].Value.Length;
        Check(copied == _lastValue, "CopiesReload", $"expected value {_lastValue}, found {copied}");
        foreach (var reader in Readers)
        {
            var isComplete = reader.Error is null && reader.Values.SequenceEqual(Enumerable.Sequence(1L, _lastValue, 1L));
            var hasEnded = reader.Error is not null && !reader.Values.Contains(_lastValue);
            if (LosesHistory && _losesEvents) Check(hasEnded, "RollbacksAreNoticed", $"expected an error, found {reader}");
            else if (LosesHistory && reader != _observers.TagQuery) Check(isComplete || hasEnded, "NothingIsMissed", $"found {reader}");
            else Check(isComplete, "NobodyIsInterrupted", $"expected {_lastValue} values, found {reader}");
        }
    }

    private void CheckProjection()
    {
        var mustStop = LosesHistory && _losesEvents && !_continuesAfterRestore;
        Check(_observers.HasProjectionStopped == mustStop, "OnlyRollbacksStopProjections", $"expected it to {(mustStop ? "stop" : "run")}");
        if (mustStop)
        {
            Array.ForEach(_observers.Replicas, cluster.Crash);
            Array.ForEach(_observers.Replicas, cluster.Restart);
            cluster.RunFor(TimeSpan.FromSeconds(13));
            Check(!_observers.ReadModel.Contains(_lastValue), "StopsSurviveRestarts", $"the read model has the new value {_lastValue}");
            cluster.Run(
                program => new ProjectionAdmin(Observers.OpenJournal(program)).RequestResumeAsync(Observers.Projection, null, default));
        }

        cluster.RunUntil(() => _observers.ReadModel.Contains(_lastValue), "the projection handles the new event");
    }

    private void Check(bool holds, string property, string detail)
    {
        if (!holds) Assert.Fail($"{property} is violated by seed {cluster.Seed} ({scenario}): {detail}\n{cluster.Describe()}");
    }
}
