using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Explorer.Model;
using ActorQuorum.Explorer.Steps;

namespace ActorQuorum.Explorer.Liveness;

/// <summary>
/// Continues a state with only some of its nodes and without further faults. The other nodes are down, and the messages that were under way
/// are lost. Each leader gets a write and a read, while the safety checks go on.
/// </summary>
internal sealed class QuorumRun
{
    /// <summary>The longest wait of the core is sixteen election timeouts, after failed snapshots.</summary>
    private const int MaxTicks = 60 * Shape.TicksPerTimeout;

    /// <summary>How long nodes that need not serve are given to do something wrong. It exceeds the time for which a copy listens.</summary>
    private const int TicksWithoutPromise = 11 * Shape.TicksPerTimeout;

    private readonly World _world;
    private readonly NodeSet _running;
    private readonly int[] _numbers;

    /// <summary>For each node, its term and its log's end after its last write, and the ID of its last read.</summary>
    private readonly (long Term, long Index, long Read)[] _probes;

    public QuorumRun(World start, NodeSet running)
    {
        _world = start.Fork();
        _world.DiscardBackups();
        _world.Partition = default;
        _running = running;
        _numbers = [.. running.Numbers];
        _probes = new (long, long, long)[start.Shape.Nodes + 1];
        var underWay = _world.Events.FindAll(next => running.Contains(next.From));
        _world.Events.Clear();
        foreach (var next in underWay)
        {
            if (next.IsLocal) _world.Events.Add(new(next.From, next.To, next.Input));
            else _world.Lose(next);
        }
    }

    private IEnumerable<Node> Running => _world.Nodes.Where(node => _running.Contains(node.Number) && !node.IsStopped);

    public void Check()
    {
        if (!_world.History.IsRolledBack) CheckService();
        if (_world.History.Rollback is { IsAlone: true } rollback) CheckSplitEnds(rollback);
    }

    private void CheckService()
    {
        var mustServe = Promises.MustServe(_world, _running);
        var listener = Running.FirstOrDefault(IsAboutToHearOfNewerLog);
        var hasServed = RunUntil(HasServed, mustServe ? MaxTicks : TicksWithoutPromise);
        if (_world.History.Rollback is { IsAlone: true, Leader: var leader } && leader == listener?.Number)
            throw Fail("CopyListensFirst", $"{leader} has elected itself on a copy");
        if (_world.History.IsRolledBack) return;

        // A leader may have begun a membership change just before it noticed that the other nodes are down.
        if (!hasServed && mustServe && Promises.MustServe(_world, _running))
            throw Fail("QuorumServes", "no leader has committed a write and confirmed a read, or a request has no response");
        if (hasServed && _running.Count == _world.Shape.Nodes) CheckAllCatchUp();
    }

    /// <summary>Dissertation §6.2: a leader without a quorum steps down, and rejects its requests.</summary>
    public void CheckStepsDown()
    {
        var hasSteppedDown = RunUntil(() => Running.All(node => !node.IsLeader && node.OpenRequests.IsEmpty), 4 * Shape.TicksPerTimeout);

        // The leader may have completed the removal of all other voters.
        if (!hasSteppedDown && !Promises.MustServe(_world, _running))
            throw Fail("LoneLeaderStepsDown", "a leader without a quorum keeps its role or its requests");
    }

    private bool IsAboutToHearOfNewerLog(Node node) =>
        node.Disk.Origin == Origin.Restored && node.Now == Node.StartTime && _running.Count == _world.Shape.Nodes
        && Promises.MustStop(_world, node, node.Core.Log.LastIndex, node.Core.Log.LastTerm);

    private void CheckAllCatchUp()
    {
        var hasCaughtUp = RunUntil(HaveAllCaughtUp, MaxTicks);
        if (_world.History.IsRolledBack || !Promises.MustServe(_world, _running)) return;
        if (!hasCaughtUp) throw Fail("AllCatchUp", "a member cannot vote or lacks entries, or a membership change does not end");

        // Dissertation §4.2.3, §9.6: neither a removed member nor a timer disturbs a healthy leader.
        var leader = Running.Where(node => node.IsLeader).MaxBy(node => node.Core.Term)!;
        var term = leader.Core.Term;
        var wasDeposed = RunUntil(() => !leader.IsLeader || leader.Core.Term != term, 3 * Shape.TicksPerTimeout);

        // A sole voter that has elected itself on a copy stops when it meets a newer log, because it cannot know what was committed.
        if (wasDeposed && !leader.IsStopped)
            throw Fail("StableLeader", $"{leader.Number} has lost its leadership without a fault");
    }

    private bool HaveAllCaughtUp()
    {
        var membership = _world.History.Membership;
        return HasServed() && !membership.IsJoint && membership.Members.All(member =>
            !member.IsPending && _world[(int)member.Id.Value] is { Core: { CanVote: true, IsCopy: false } core } node
            && core.HealthIssue == MemberHealthIssue.None && !core.Leader.IsNone && IsRecorded(node, member)
            && node.AppliedIndex == _world.History.Committed.Length && core.Log.LastIndex == node.AppliedIndex);
    }

    /// <summary>
    /// Whether the cluster has recorded the node's directory. It never does if it has accepted a copy of an older directory, and the node
    /// then returns to a newer one. Assumption: a member that has run on a copy never returns to the original directory.
    /// </summary>
    private static bool IsRecorded(Node node, ClusterMember member) =>
        node.Disk.Incarnation == member.Incarnation
        || (member.Incarnation != 0 && node.Disk.Incarnation > member.Incarnation && node.MayHaveForgotten);

    /// <summary>A member that has elected itself on an outdated copy stops within seconds once the other members reach it.</summary>
    private void CheckSplitEnds(Rollback rollback)
    {
        // The two histories cannot be checked against each other, so only the messages of the other nodes matter.
        var others = Enumerable.Range(1, _world.Shape.Nodes).Where(number => number != rollback.Leader).ToList();
        if (_running.Count < _world.Shape.Nodes) return;
        for (var tick = 0; tick < TicksWithoutPromise && !_world[rollback.Leader].IsStopped; tick++)
        {
            others.ForEach(_world.Tick);
            while (_world.Events.Count > 0)
            {
                var next = _world.Take(0);
                if (next.From != rollback.Leader) _world.Deliver(next);
            }
        }

        var node = _world[rollback.Leader];
        if (!node.IsStopped && Promises.MustStop(_world, node, rollback.LastIndex, rollback.LastTerm))
            throw Fail("SplitBrainEnds", $"{node.Number} keeps leading a history of its own");
    }

    private bool HasServed()
    {
        var hasServed = false;
        foreach (var number in _numbers)
        {
            var (node, probe) = (_world[number], _probes[number]);
            if (!node.IsStopped && !node.OpenRequests.IsEmpty) return false;
            hasServed |= node.IsLeader && probe.Term == node.Core.Term && node.Core.CommitIndex >= probe.Index
                && _world.History.Requests.LastConfirmedRead >= probe.Read;
        }

        return hasServed;
    }

    private bool RunUntil(Func<bool> condition, int maxTicks)
    {
        Settle();
        for (var tick = 0; tick < maxTicks && !_world.History.IsRolledBack; tick++)
        {
            foreach (var number in _numbers) Probe(number);
            if (condition()) return true;
            foreach (var number in _numbers)
            {
                if (_world.History.IsRolledBack) return false;
                _world.Tick(number);
                Settle();
            }
        }

        return false;
    }

    private void Probe(int number)
    {
        if (_world[number] is not { IsLeader: true, Core.AcceptsProposals: true } node || _probes[number].Term == node.Core.Term) return;
        var read = Transitions.Read(_world, number);
        Transitions.Write(_world, number);
        _probes[number] = (_world[number].Core.Term, _world[number].Core.Log.LastIndex, read);
        Settle();
    }

    private void Settle()
    {
        // The partition keeps the messages to the other nodes from arriving, and losing them keeps the list of events short.
        _world.Partition = _running;
        do
        {
            Transitions.Run(_world);
            if (_world.History.IsRolledBack) return;
            for (var lost = _world.Events.Count; lost > 0; lost--) _world.Lose(_world.Take(0));
        }
        while (_world.Events.Count > 0);
    }

    private ViolationException Fail(string guarantee, string detail) =>
        new(guarantee, $"{detail}\n  {string.Join("\n  ", _world.Nodes)}");
}
