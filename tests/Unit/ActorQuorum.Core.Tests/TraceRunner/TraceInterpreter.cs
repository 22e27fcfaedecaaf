using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.TraceRunner;

/// <summary>Runs trace commands against a cluster.</summary>
internal sealed partial class TraceInterpreter
{
    private const int MaxRounds = 1000;

    private readonly TraceNodes _nodes = new();
    private readonly TraceReport _report = new();
    private readonly TraceText _text;
    private readonly HashSet<MemberId> _isolated = [];
    private readonly HashSet<MemberId> _manualDisks = [];
    private readonly SortedDictionary<MemberId, Queue<Persisted>> _unreportedWrites = [];
    private CoreCluster? _cluster;
    private TraceObserver? _observer;
    private long _lastRequestId;

    public TraceInterpreter() => _text = new(_nodes.GetName, () => _nodes.Founders);

    /// <summary>Created on first use, after all <c>add-nodes</c> commands.</summary>
    private CoreCluster Cluster => _cluster ??= Start();

    private TraceObserver Observer => _observer!;

    private IEnumerable<CoreNode> RunningNodes => Cluster.Nodes.Where(n => n.IsUp);

    public IReadOnlyList<string> Run(TraceCommand command)
    {
        if (!Commands.TryGetValue(command.Name, out var entry))
            throw new TraceException($"unknown command '{command.Name}'; the commands are: {string.Join(' ', Commands.Keys)}");
        _report.IsQuiet = command.Flag("quiet");
        entry.Run(this, command);
        command.End();
        return _report.Take();
    }

    private CoreCluster Start()
    {
        if (_nodes.Count == 0) throw new TraceException("there are no nodes; begin with 'add-nodes'");
        var cluster = CoreCluster.From(
            _nodes.Count, _nodes.GetDurableState,
            options => options with { AppendSizeBytes = _nodes.AppendBytes, TrailingEntries = _nodes.Trailing });
        _observer = new(cluster, _report, _text, _nodes.GetName) { IsDiskManual = node => _manualDisks.Contains(node.Id) };
        return cluster;
    }

    private string Name(CoreNode node) => _nodes.GetName(node.Id);

    private CoreNode GetNode(string name)
    {
        var cluster = Cluster;
        return cluster[_nodes.GetNumber(name)];
    }

    private CoreNode NextNode(TraceCommand command) => GetNode(command.Next("a node"));

    private CoreNode NextLiveNode(TraceCommand command)
    {
        var node = NextNode(command);
        return node.IsUp ? node : throw new TraceException($"{Name(node)} is down; 'restart {Name(node)}' first");
    }

    private IReadOnlyList<CoreNode> GetNodes(TraceCommand command) => command.TryNext() is { } name ? [GetNode(name)] : Cluster.Nodes;

    /// <summary>Runs one turn, and then completes its disk writes unless the disk is in manual mode.</summary>
    private void Turn(CoreNode node, RaftInput input)
    {
        node.Turn(input);
        FinishTurn(node);
    }

    private void FinishTurn(CoreNode node)
    {
        if (_manualDisks.Contains(node.Id)) return;
        if (node.Installing is not null) node.Install();
        while (node.Disk.Count > 0) node.Turn(Write(node));
    }

    /// <summary>Completes the oldest disk write, and sends the messages that waited for it.</summary>
    private Persisted Write(CoreNode node)
    {
        var done = node.WriteOne();
        Observer.ReportSent();
        return done;
    }

    /// <summary>Reports completed writes to the core, then completes all pending ones. Returns false if the disk was idle.</summary>
    private bool FinishDisk(CoreNode node)
    {
        var didWork = false;
        while (Acknowledge(node)) didWork = true;
        if (node.Installing is { } installing)
        {
            didWork = true;
            _report.Cause(
                $"{Name(node)}: the snapshot up to {installing.Metadata.Index}:{installing.Metadata.Term} is durable and in force");
            node.Install();
        }

        while (node.Disk.TryPeekSequence(out var sequence))
        {
            didWork = true;
            _report.Cause($"{Name(node)}: disk #{sequence} is durable");
            node.Turn(Write(node));
        }

        return didWork;
    }

    private bool Acknowledge(CoreNode node)
    {
        if (!_unreportedWrites.TryGetValue(node.Id, out var queue) || !queue.TryDequeue(out var done)) return false;
        _report.Cause($"{Name(node)} hears its disk: #{done.Sequence} is durable");
        node.Turn(done);
        return true;
    }

    private int Deliver(Func<RaftMessage, bool> filter)
    {
        var batch = Cluster.Network.Where(filter).ToList();
        foreach (var message in batch)
        {
            Cluster.Network.Remove(message);
            Deliver(message);
        }

        return batch.Count;
    }

    private void Deliver(RaftMessage message)
    {
        var node = Cluster[(int)message.To.Value];
        if (!node.IsUp || _isolated.Contains(message.From) || _isolated.Contains(message.To) || IsForeign(message))
        {
            Lose(message);
            return;
        }

        _report.Cause($"{Name(node)} hears {_nodes.GetName(message.From)}: {_text.Message(message)}");
        Turn(node, new Received(message));
    }

    private void Lose(RaftMessage message) =>
        _report.Cause(
            $"lost from {_nodes.GetName(message.From)} to {_nodes.GetName(message.To)}"
            + $"{(IsForeign(message) ? ", another cluster" : "")}: {_text.Message(message)}");

    private void Stabilize(Func<RaftMessage, bool> filter)
    {
        for (var round = 0; round < MaxRounds; round++)
        {
            var didWork = false;
            foreach (var node in RunningNodes) didWork |= FinishDisk(node);
            var hasArrived = DeliverSnapshots(transfer => filter(transfer.AsMessage()));
            if (Deliver(filter) == 0 && !didWork && !hasArrived) return;
        }

        throw new TraceException($"the cluster did not stabilize within {MaxRounds} rounds");
    }

    /// <summary>Ticks the nodes for the given time, or until <paramref name="afterTick"/> returns false.</summary>
    private void Advance(TimeSpan time, IReadOnlyList<CoreNode> nodes, Func<bool>? afterTick = null)
    {
        var begin = Cluster.Now;
        while (Cluster.Now < begin + time)
        {
            Cluster.Now += CoreCluster.TickTime;
            foreach (var node in nodes.Where(n => n.IsUp))
            {
                _report.CauseOfEffects($"{Name(node)} after {(Cluster.Now - begin).TotalMilliseconds:0}ms");
                Turn(node, Core.Raft.Messages.Tick.Instance);
            }

            if (afterTick is not null && !afterTick()) return;
        }
    }
}

internal static class DiskQueue
{
    public static bool TryPeekSequence(this IReadOnlyCollection<PersistRequest> disk, out long sequence)
    {
        sequence = disk.FirstOrDefault()?.Sequence ?? 0;
        return disk.Count > 0;
    }
}
