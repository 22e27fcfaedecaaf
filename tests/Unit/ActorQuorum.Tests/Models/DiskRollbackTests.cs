using System.Text;
using ActorQuorum.Actors.Maintenance;
using ActorQuorum.Configuration;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Models;

/// <summary>
/// Rolls whole disks back to different moments, under a supervisor that restarts every stopped process. A crash, a pause or a full disk
/// strikes while the members meet again. A rollback must never silently replace the state of a running member, and must need no operator
/// unless a member has applied writes that its leader lacks.
/// </summary>
/// <remarks>
/// Such a rollback breaks the first assumption of docs/reference/key-value-store.md, so acknowledged writes can be lost and the invariants
/// of a single history are off. The checks follow docs/reference/recovery.md, "Rolled-back disks".
/// </remarks>
public sealed class DiskRollbackTests
{
    private readonly Dictionary<SimulatedNode, List<DirectoryCopy>> _images = [];
    private readonly HashSet<SimulatedNode> _poweredOff = [];

    /// <summary>The members that wait for an operator, with the keys that they had applied.</summary>
    private readonly Dictionary<SimulatedNode, string[]> _halted = [];

    private readonly List<string> _acknowledged = [];
    private SimulatedCluster _cluster = null!;
    private Scenario _scenario;
    private bool _takesSnapshots;
    private int _keyCount;

    /// <summary>Whether the old disks have accepted writes, and the newest log can still win an election against them.</summary>
    private bool _hasForked;

    private enum Scenario
    {
        NoRollback,
        Minority,
        AllBootTogether,
        NewestBootsLast,
        NewestKeepsRunning,
    }

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 10), 224, 1289];

    private Random Random => _cluster.Random;

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_rollback_heals_or_waits_for_an_operator(int seed)
    {
        _scenario = (Scenario)(seed % 5);
        _takesSnapshots = seed % 3 == 0;
        _cluster = new(seed % 7 == 0 ? 5 : 3, (ulong)seed, Configure);
        BuildHistory();
        var newest = Random.Pick([.. _cluster.Nodes]);
        string[] history = [.. _acknowledged];

        RollBack(newest);
        InjectSecondFault(newest);
        Supervise(seconds: 5);

        // In a term that is used twice, a shorter log contradicts a longer one only when it grows.
        for (var i = 0; i < 16; i++)
        {
            if (_cluster.Leader is { } leader) _cluster.Put(leader, $"later{i}", "value");
            Supervise(seconds: 0.3);
        }

        var mayHalt = _scenario == Scenario.NewestKeepsRunning || (_scenario > Scenario.Minority && (_takesSnapshots || _hasForked));
        Check(mayHalt || _halted.Count == 0, "NoOperatorNeeded", $"expected no halted member, found {string.Join(", ", _halted.Keys)}");
        if (_scenario == Scenario.NewestKeepsRunning && !_halted.ContainsKey(newest))
            CheckKeys("AppliedWritesSurvive", newest, [.. history.Where(key => !IsSavedByRepair(newest, key))]);
        if (_halted.Count > 0 && (_cluster.Leader is null || Random.OneIn(2))) RecoverHaltedMember();
        else ResetHaltedMembersAndConverge();
    }

    [Fact]
    public void A_member_that_gets_only_heartbeats_from_a_rolled_back_leader_waits_for_an_operator()
    {
        _cluster = new(3, seed: 1, Configure);
        BuildHistory();
        Write(20);
        Supervise(seconds: 1);
        var newest = _cluster.Nodes[0];
        _cluster.Invariants.AllowForks();
        _cluster.Isolate(newest);
        foreach (var node in _cluster.Nodes.Skip(1)) Restore(node, moment: 0);
        while (_cluster.Leader is not { } leader || leader == newest || leader.Term <= newest.Term) ForceElectionAmongOthers();
        Write(1);

        _cluster.Heal();
        _cluster.Drop<TestKit.Events.AppendEntries>();
        Supervise(seconds: 3);

        _halted.Keys.ShouldBe([newest]);

        void ForceElectionAmongOthers()
        {
            foreach (var node in _cluster.Nodes.Skip(1).Where(node => node.IsRunning)) _cluster.Crash(node);
            Supervise(seconds: 4);
        }
    }

    /// <summary>Two logs can match by index and term if terms were used twice. A repair then saves the state that it replaces.</summary>
    private static bool IsSavedByRepair(SimulatedNode node, string key) =>
        node.Disk.List("data").Contains(DivergedStateBackup.FileName)
        && node.Disk.Bytes(Path.Combine("data", DivergedStateBackup.FileName)).AsSpan().IndexOf(Encoding.UTF8.GetBytes(key)) >= 0;

    private NodeOptions Configure(NodeOptions options) => options with
    {
        Snapshot = _takesSnapshots ? options.Snapshot with { Entries = 8, TrailingEntries = 40 } : options.Snapshot,
        Log = options.Log with { CheckInterval = TimeSpan.FromSeconds(2) },
    };

    private void BuildHistory()
    {
        foreach (var node in _cluster.Nodes) _images[node] = [];
        for (var moment = 0; moment < 3; moment++)
        {
            if (Random.OneIn(3)) ForceElection();
            Write(Random.Next(1, 6));
            Supervise(seconds: 1.5);
            foreach (var node in _cluster.Nodes) _images[node].Add(node.CopyDirectory());
        }
    }

    private void RollBack(SimulatedNode newest)
    {
        if (_scenario == Scenario.NoRollback) return;
        _cluster.Invariants.AllowForks();
        var others = _cluster.Nodes.Where(node => node != newest).ToList();
        var newestTerm = newest.Term;
        foreach (var node in others.Take(_scenario == Scenario.Minority ? others.Count / 2 : others.Count)) Restore(node, Random.Next(2));
        if (_scenario == Scenario.Minority) return;
        _acknowledged.Clear();
        if (_scenario == Scenario.NewestKeepsRunning) _cluster.Isolate(newest);
        else Restore(newest, moment: 2);
        if (_scenario == Scenario.AllBootTogether) return;

        _poweredOff.Add(newest);
        Supervise(seconds: 2);
        for (var elections = Random.Next(3); elections > 0; elections--) ForceElection();
        Write(Random.Pick(0, 2, 12));
        _hasForked = _acknowledged.Count > 0 && _cluster.RunUntilLeader().Term <= newestTerm;
        _poweredOff.Clear();
        _cluster.Heal();
    }

    private void Restore(SimulatedNode node, int moment)
    {
        _cluster.Crash(node);
        _cluster.RestoreCopy(node, _images[node][moment]);
    }

    private void InjectSecondFault(SimulatedNode newest)
    {
        Supervise(Random.NextDouble() / 2);
        var node = Random.Pick([.. _cluster.Nodes]);
        if (!node.IsRunning) return;

        // A member that restarts before it meets the other history is the scenario NewestBootsLast.
        var mustRun = _hasForked || (node == newest && _scenario == Scenario.NewestKeepsRunning);
        switch (Random.Next(4))
        {
            case 0 when !mustRun: _cluster.Crash(node, Random.Pick(CrashMode.LoseUnsynced, CrashMode.ProcessOnly)); break;
            case 1: _cluster.Pause(node, TimeSpan.FromSeconds(2)); break;
            case 2 when !mustRun:
                _cluster.FillDisk(node, 0);
                Supervise(seconds: 1);
                _cluster.FillDisk(node, long.MaxValue);
                break;
        }
    }

    private void ForceElection()
    {
        _cluster.Crash(_cluster.RunUntilLeader());
        Supervise(seconds: 2);
    }

    private void Write(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var key = $"key{++_keyCount}";
            var put = _cluster.Put(_cluster.RunUntilLeader(), key, "value");
            _cluster.RunUntilEnded(put);
            Check(put.Error is null, "WritesSucceed", $"expected {key} to be stored, got {put.Message}");
            _acknowledged.Add(key);
        }
    }

    private void Supervise(double seconds)
    {
        for (var end = _cluster.Now + TimeSpan.FromSeconds(seconds); _cluster.Now < end;)
        {
            foreach (var node in _cluster.Nodes.Where(node => !node.IsRunning && !_poweredOff.Contains(node))) Restart(node);
            _cluster.RunFor(TimeSpan.FromMilliseconds(Random.Next(1, 200)));
        }
    }

    private void Restart(SimulatedNode node)
    {
        if (node.HasProcess)
        {
            var error = node.Failure!.Message;
            Check(!error.Contains("build", StringComparison.Ordinal), "TrueCause", $"{node} blames an unchanged build: {error}");
            if (error.Contains("aq recover", StringComparison.Ordinal)) _halted[node] = [.. node.Content.Keys];
            _cluster.Crash(node, Random.Pick(CrashMode.LoseUnsynced, CrashMode.ProcessOnly));
        }

        try
        {
            _cluster.Restart(node);
        }
        catch (IOException)
        {
            return;
        }

        Check(!_halted.ContainsKey(node), "StopSurvivesRestarts", $"expected {node} to wait for an operator, but it has started");
    }

    /// <summary>Follows the remedy that keeps a halted member's data.</summary>
    private void RecoverHaltedMember()
    {
        var (node, keys) = _halted.First();
        var recovered = _cluster.MakeSolo(node);
        recovered.Invariants.AllowForks();
        _cluster.Restart(recovered);
        _cluster.RunFor(TimeSpan.FromSeconds(3));
        CheckKeys("HaltedMemberKeepsItsWrites", recovered, keys);
    }

    /// <summary>Follows the remedy that keeps the leader's data.</summary>
    private void ResetHaltedMembersAndConverge()
    {
        if (_halted.Count > 0) _acknowledged.RemoveAll(key => !_cluster.Leader!.Content.ContainsKey(key));
        foreach (var node in _halted.Keys) _cluster.Reset(node);
        _halted.Clear();
        Supervise(seconds: 2);
        Write(20);
        Supervise(seconds: 2);
        string[] expected = [.. _acknowledged, .. _cluster.Nodes.Where(node => node.IsRunning).SelectMany(node => node.Content.Keys)];
        foreach (var node in _cluster.Nodes) CheckKeys("MembersAgree", node, expected);
    }

    private void CheckKeys(string property, SimulatedNode node, string[] expected)
    {
        Check(node.IsRunning, property, $"expected {node} to run, but it is stopped");
        var missing = string.Join(", ", expected.Except(node.Content.Keys));
        Check(missing.Length == 0, property, $"expected {node} to have {missing}, but it has {string.Join(", ", node.Content.Keys)}");
    }

    private void Check(bool holds, string property, string difference)
    {
        if (!holds) Assert.Fail($"{property} (seed {_cluster.Seed}, {_scenario}): {difference}\n{_cluster.Describe()}");
    }
}
