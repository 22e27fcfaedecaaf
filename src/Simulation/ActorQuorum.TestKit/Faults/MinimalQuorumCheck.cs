using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Invariants;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Faults;

/// <summary>
/// The first liveness check of a <see cref="SimulationRun"/> after its faults: a minimal quorum must commit a write and serve a
/// linearizable read while all other nodes are stopped or cut off. A cluster that needs more members than the manual says would pass a
/// check in which every node runs.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>The check begins before the nodes have exchanged any message since the faults, so they still hold different logs and
/// configurations.</item>
/// <item>It leaves out nodes in a random order, as long as the rest <see cref="MustServe"/>.</item>
/// <item>It sends requests to the quorum until they succeed. If a membership change that was already requested makes the quorum
/// insufficient, it picks another one.</item>
/// <item>It reconnects and restarts the other nodes.</item>
/// </list>
/// </remarks>
internal sealed class MinimalQuorumCheck(SimulatedCluster cluster, ulong seed)
{
    private const string Key = "quorum";
    private const double RequestTimeoutSeconds = 1;
    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(50);

    private readonly SplitMix64 _random = new(seed ^ 0x3141_0A0E);

    /// <exception cref="TimeoutException">A quorum did not serve in time.</exception>
    public void Require(double withinSeconds)
    {
        var deadline = cluster.Now + TimeSpan.FromSeconds(withinSeconds);
        while (true)
        {
            // No quorum exists while the cluster is being bootstrapped, which needs all initial members.
            if (ChooseQuorum() is not { } quorum) Pause("no quorum has intact data directories", deadline);
            else if (ServesAlone(quorum, deadline)) return;
        }
    }

    /// <summary>Returns the members of a random minimal quorum, or null if even all running nodes together need not serve.</summary>
    public List<SimulatedNode>? ChooseQuorum()
    {
        var quorum = cluster.RunningNodes.ToList();
        if (!MustServe(quorum)) return null;

        // Leaving out a node can also remove an uncommitted configuration, and so make an earlier node unnecessary.
        var order = quorum.OrderBy(_ => _random.Next()).ToList();
        while (order.Find(node => quorum.Contains(node) && MustServe([.. quorum.Except([node])])) is { } spare) quorum.Remove(spare);
        return quorum;
    }

    /// <summary>Returns true once the quorum has served, or false if it has ceased to be a quorum before that.</summary>
    private bool ServesAlone(List<SimulatedNode> quorum, TimeSpan deadline)
    {
        var names = string.Join(' ', quorum);
        cluster.TraceFault($"only the quorum {names} remains");
        var others = cluster.RunningNodes.Except(quorum).ToList();
        foreach (var node in others)
        {
            cluster.Isolate(node);
            if (_random.OneIn(2)) cluster.Crash(node, CrashMode.ProcessOnly);
        }

        var hasServed = false;
        while (MustServe(quorum) && !(hasServed = TryWriteAndRead(quorum)))
            Pause($"the quorum {names} has not served a write and a read without the other nodes", deadline);
        if (hasServed && others.Count > 0) cluster.Coverage.MinimalQuorums++;
        cluster.Heal();
        foreach (var node in others.Where(node => !node.HasProcess)) cluster.Restart(node);
        return hasServed;
    }

    private bool TryWriteAndRead(List<SimulatedNode> quorum)
    {
        var value = $"{cluster.Now.Ticks}";
        if (!Succeeds(cluster.Put(_random.Pick(quorum), Key, value, RequestTimeoutSeconds))) return false;
        return Succeeds(cluster.Get(_random.Pick(quorum), Key, timeoutSeconds: RequestTimeoutSeconds));
    }

    private bool Succeeds(SimulatedRequest request)
    {
        cluster.RunUntilEnded(request);
        return request.Result is { IsSuccess: true };
    }

    private void Pause(string problem, TimeSpan deadline)
    {
        if (cluster.Now >= deadline) throw new TimeoutException($"{problem} (seed {cluster.Seed})\n{cluster.Describe()}");
        cluster.RunFor(s_retryPause);
    }

    /// <summary>
    /// Whether the manual promises that these nodes serve by themselves. They must be a quorum of the committed configuration, and of each
    /// uncommitted configuration that one of them holds, because that node may have the only log that can win an election.
    /// </summary>
    private bool MustServe(List<SimulatedNode> nodes)
    {
        var configurations = cluster.Invariants.Configurations;
        if (configurations.Committed is not { } committed) return false;
        var running = nodes.FindAll(node => node.IsRunning);
        return running.Where(configurations.HasUncommitted).Select(node => node.Core.Membership).Prepend(committed)
            .All(membership => IsQuorum(running, membership));
    }

    /// <summary>Whether the nodes include a majority with intact data, or all voters if none of them needs a new directory.</summary>
    private bool IsQuorum(List<SimulatedNode> nodes, Membership membership)
    {
        var losses = nodes.Where(node => node.CanVote && !AwaitsRepair(node))
            .ToDictionary(node => node.Id, node => DataLossLimit.GetLoss(node, membership));
        DataLoss GetLoss(MemberId id) => losses.GetValueOrDefault(id, DataLoss.Total);
        return Majority.IsReached(membership, id => GetLoss(id) == DataLoss.None)
            || membership.Members.All(member => member.IsLearner || GetLoss(member.Id) != DataLoss.Total);
    }

    /// <summary>Whether a bit flip makes the node differ from the majority, so that the cluster will replace its state.</summary>
    /// <remarks>
    /// A leader's snapshot can spread the flipped value to a majority, and the intact node is then the one that differs. Assumption: memory
    /// keeps what was written to it.
    /// </remarks>
    private bool AwaitsRepair(SimulatedNode node)
    {
        if (node.Actors!.View.IsDivergent) return true;
        var agreeing = cluster.RunningNodes.Count(other => MemoryCorruption.IsFlipped(other) == MemoryCorruption.IsFlipped(node));
        return 2 * agreeing <= cluster.RunningNodes.Count();
    }
}
