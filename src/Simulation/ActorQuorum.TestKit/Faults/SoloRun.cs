using ActorQuorum.Core;
using ActorQuorum.TestKit.Clients;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Linearizability;
using ActorQuorum.TestKit.Linearizability.Models;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// Tests a <i>solo node</i> during a simulation: a node that has left its cluster to form a new single-node cluster, like etcd's
/// <c>--force-new-cluster</c>. The node must become leader, serves its own clients, crashes and restarts at random, and is finally reset to
/// rejoin. The clients' history must be linearizable, and the node's state must match its log.
/// </summary>
internal sealed class SoloRun(SimulatedCluster cluster, SplitMix64 random, Action<TimeSpan, Action> after, SimulatedNode soloNode)
{
    private const int Clients = 2;
    private static readonly TimeSpan s_meanPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan s_leadershipTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_minRun = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_maxRun = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(500);
    private readonly List<Operation<KeyValueInput, KeyValueOutput>> _history = [];
    private readonly List<SimulatedClient> _clients = [];
    private bool _isFinished;

    public void Begin()
    {
        var prefix = $"alone{cluster.Coverage.Solos}.";
        for (var number = 1; number <= Clients; number++)
        {
            _clients.Add(new(cluster, random, number, s_meanPause, _history) { SoloNode = soloNode, Prefix = prefix });
            _clients[^1].Start();
        }

        Run();
    }

    /// <summary>Checks the clients' history and resets the solo node.</summary>
    /// <returns>The reset node as a member of its original cluster. It has not been started yet.</returns>
    public SimulatedNode Rejoin()
    {
        _isFinished = true;
        Stop();
        foreach (var client in _clients) client.IsStopped = true;
        var verdict = LinearizabilityChecker.Check(new KeyValueModel(), _history);
        if (!verdict.IsLinearizable)
            throw new GuaranteeViolationException("Linearizability", $"of {soloNode.Name}, which had left its cluster: {verdict}");
        return cluster.Reset(soloNode);
    }

    private void Run()
    {
        if (_isFinished) return;
        soloNode.DiskLatency = random.OneIn(2) ? DiskLatency.Slow : DiskLatency.Fast;
        cluster.Restart(soloNode);
        var actors = soloNode.Actors;
        after(s_leadershipTimeout, () =>
        {
            if (soloNode.Actors == actors && !_isFinished && (!soloNode.IsRunning || soloNode.Role != Role.Leader))
                throw new GuaranteeViolationException(
                    "Liveness",
                    $"{soloNode.Name} left its cluster, but is not the leader {s_leadershipTimeout.TotalSeconds} s after its start");
        });
        after(random.Between(s_minRun, s_maxRun), () =>
        {
            if (_isFinished) return;
            Stop();
            after(random.Below(s_maxPause), Run);
        });
    }

    private void Stop()
    {
        if (!soloNode.HasProcess) return;
        RequireSameState();
        cluster.Crash(soloNode, random.PickCrashMode());
    }

    /// <summary>
    /// Checks that the store's hash equals the hash that replaying the log gives. The check needs the whole log to be applied, because
    /// otherwise the store may already contain entries that the Raft core does not yet count as applied.
    /// </summary>
    private void RequireSameState()
    {
        if (!soloNode.IsRunning || soloNode.AppliedIndex == 0 || soloNode.AppliedIndex != soloNode.Core.Log.LastIndex) return;
        var expected = soloNode.Invariants.Snapshots.DigestAt(soloNode, soloNode.AppliedIndex);
        if (soloNode.Digest != expected)
            throw new GuaranteeViolationException(
                "SameState",
                $"solo node {soloNode.Name} has state {soloNode.Digest} at {soloNode.AppliedIndex}, but its log gives {expected}");
    }
}
