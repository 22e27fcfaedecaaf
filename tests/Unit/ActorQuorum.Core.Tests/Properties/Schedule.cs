using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Properties;

/// <summary>
/// Runs a cluster from a list of numbers. Each number selects an event: one message, one tick, one fault or one disk operation.
/// </summary>
internal sealed partial class Schedule
{
    private const int NetworkLimit = 80;

    // The maximum number of messages that one message can overtake. Without a limit, most messages would arrive too late to matter.
    private const int ReorderLimit = 12;

    // Logs are compared only every few steps, because comparing them after each step would double the run time. A mismatch persists
    // long enough to be caught.
    private const int StepsBetweenLogChecks = 8;

    private readonly CoreCluster _cluster;
    private readonly Dictionary<CoreNode, Queue<Persisted>> _unreportedWrites = [];
    private readonly List<RaftMessage> _delivered = [];
    private readonly List<(CoreNode Node, long Id)> _requests = [];
    private long _requestId;
    private int _stepCount;

    public Schedule(CoreCluster cluster, bool changesMembers = false)
    {
        _cluster = cluster;
        _changesMembers = changesMembers;
        Invariants = new(cluster);
    }

    public Invariants Invariants { get; }

    public void Run(IEnumerable<int> steps)
    {
        foreach (var number in steps)
        {
            RunStep(number % 1000, number / 1000);
            if (_cluster.Network.Count > NetworkLimit) _cluster.Network.RemoveRange(0, NetworkLimit / 2);
            if (++_stepCount % StepsBetweenLogChecks == 0) Invariants.LogsMatch();
            if (_changesMembers && _stepCount % StepsBetweenFaultPauses == 0) PauseFaults(number);
        }
    }

    /// <summary>Ends all faults and checks liveness: a leader must be elected, and all members must reach the same state.</summary>
    public void Heal()
    {
        EndFaults();
        _cluster.Run(TimeSpan.FromSeconds(3));
        _cluster.RunUntil(() => _cluster.Nodes.Count(n => n.Role == Role.Leader) == 1);
        _cluster.RunUntil(IsQuiet);
        var leader = _cluster.Nodes.Single(n => n.Role == Role.Leader);
        leader.Propose(++_requestId);
        _cluster.RunUntil(() => GetMembers(leader).All(n => n.Core.CanVote && n.Applied.Count == leader.Core.Log.LastIndex));
        Invariants.LogsMatch();
        foreach (var (node, id) in _requests.Where(request => _cluster.Nodes.Contains(request.Node)))
        {
            long[] answered =
            [
                .. node.Accepted.Select(next => next.RequestId), .. node.Refused, .. node.Reads.SelectMany(next => next.RequestIds),
                .. node.ChangesDone.Select(next => next.RequestId), .. node.ChangesRefused.Select(next => next.RequestId),
            ];
            answered.Count(next => next == id).ShouldBe(1, "a node that keeps running answers each request once");
        }
    }

    private long Ask(CoreNode node)
    {
        _requests.Add((node, ++_requestId));
        return _requestId;
    }

    private void EndFaults()
    {
        ReconnectAll();
        foreach (var node in _cluster.Nodes) ReportAllWrites(node);
    }

    private void RunStep(int kind, int choice)
    {
        var node = _cluster.Nodes[choice % _cluster.Nodes.Count];
        switch (kind)
        {
            case < 60 when _changesMembers: ChangeOrCompact(kind, choice, node); break;
            case < 380: Deliver(choice); break;
            case < 480: DeliverInOneTurn(node, choice); break;
            case < 500: Take(choice); break;
            case < 525: Repeat(choice); break;
            case < 610: Advance([node]); break;
            case < 700: Advance([.. _cluster.Nodes]); break;
            case < 870: ReportOrSync(node); break;
            case < 890: WriteOnly(node); break;
            case < 940: Leader().Propose(Ask(Leader())); break;
            case < 970: Read(node.Role == Role.Leader ? node : Leader(), choice); break;
            case < 976: node.Restart(isCopy: choice / 16 % 4 == 0 && !_changesMembers && CanLoseDisk(node)); break;
            case < 979: Wipe(node); break;
            case < 983: node.Turn(HandOver.Instance); break;
            case < 989: node.Turn(new Unreachable(_cluster.Members[choice / 7 % _cluster.Members.Length])); break;
            case < 993: _cluster.Isolate(node); break;
            default: ReconnectAll(); break;
        }
    }

    private void Advance(CoreNode[] nodes)
    {
        _cluster.Now += TimeSpan.FromMilliseconds(25);
        foreach (var node in nodes) node.Tick();
    }

    private void Deliver(int choice)
    {
        if (Take(choice) is not { } message) return;
        _delivered.Add(message);
        _cluster.DeliverOne(message);
    }

    private RaftMessage? Take(int choice)
    {
        if (_cluster.Network.Count == 0) return null;
        var at = choice % Math.Min(_cluster.Network.Count, ReorderLimit);
        var message = _cluster.Network[at];
        _cluster.Network.RemoveAt(at);
        return message;
    }

    /// <summary>Delivers an earlier message again.</summary>
    private void Repeat(int choice)
    {
        if (_delivered.Count > 0) _cluster.DeliverOne(_delivered[choice % _delivered.Count]);
    }

    private void DeliverInOneTurn(CoreNode node, int choice)
    {
        var messages = _cluster.Network.Where(m => m.To == node.Id).Take(1 + choice % 5).ToList();
        foreach (var message in messages) _cluster.Network.Remove(message);
        node.Receive([.. messages]);
    }

    private void WriteOnly(CoreNode node)
    {
        if (node.Disk.Count == 0) return;
        if (!_unreportedWrites.TryGetValue(node, out var writes)) _unreportedWrites[node] = writes = new();
        writes.Enqueue(node.WriteOne());
    }

    private void ReportOrSync(CoreNode node)
    {
        if (_unreportedWrites.TryGetValue(node, out var writes) && writes.TryDequeue(out var done)) node.Turn(done);
        else if (node.Disk.Count > 0) node.SyncOne();
    }

    private void ReportAllWrites(CoreNode node)
    {
        if (!_unreportedWrites.TryGetValue(node, out var writes)) return;
        while (writes.TryDequeue(out var done)) node.Turn(done);
    }

    private CoreNode Leader() => _cluster.Nodes.Where(n => n.Role == Role.Leader).MaxBy(n => n.Term) ?? _cluster.Nodes[0];

    private void Read(CoreNode node, int choice)
    {
        Invariants.ReadBegins(Ask(node));

        // A follower can forward a read to a node that has lost its leadership.
        var sender = _cluster.Nodes[choice / 16 % _cluster.Nodes.Count];
        var isWitnessed = sender != node && sender.Core.CanWitness;
        node.Turn(new Read(_requestId) { Witness = isWitnessed ? new(sender.Id, sender.Options.Incarnation, sender.Term) : null });
        if (sender.Term != node.Term) node.Reads.ShouldNotContain(read => read.RequestIds.Contains(_requestId));
    }

    /// <summary>
    /// Wipes the node's disk, or only restarts the node if a lost disk is still being recovered. No protocol can restore entries
    /// after a majority of the disks is lost.
    /// </summary>
    private void Wipe(CoreNode node)
    {
        // A copy may be old, so beside a lost disk it rightly waits for an operator.
        if (CanLoseDisk(node) && !_cluster.Nodes.Any(other => other.Core.IsCopy)) node.Wipe();
        else node.Restart();
    }

    private void ReconnectAll()
    {
        foreach (var node in _cluster.Nodes) _cluster.Reconnect(node);
    }
}
