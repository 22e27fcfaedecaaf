using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Explorer.States;

namespace ActorQuorum.Explorer.Model;

/// <summary>
/// One state of a cluster: its nodes, the events that are under way, and the history against which the guarantees are checked. It does for
/// each core what a node's actors do, which is to carry out the core's effects. It contains no rule of the protocol.
/// </summary>
/// <remarks>A fork shares the nodes of its original, and copies a node when it first changes it.</remarks>
internal sealed class World
{
    private Node[] _nodes;
    private int _ownedNodes;
    private int _starts;

    public World(Shape shape)
    {
        Shape = shape;
        _nodes = new Node[shape.Nodes];
        for (var number = 1; number <= shape.Nodes; number++)
            Start(number, new(Incarnation: 1, IsJoining: number > shape.Voters), mayHaveForgotten: false);
    }

    public Shape Shape { get; }

    public History History { get; private set; } = new();

    /// <summary>The nodes, only for reading. Change a node through <see cref="Edit"/>.</summary>
    public IReadOnlyList<Node> Nodes => _nodes;

    /// <summary>The events that are under way, oldest first.</summary>
    public List<Event> Events { get; private set; } = [];

    /// <summary>The nodes on one side of a partition. Messages that cross it wait until it ends.</summary>
    public NodeSet Partition { get; set; }

    /// <summary>Each earlier state of each disk, oldest first.</summary>
    public ImmutableArray<(int Node, Disk Disk)> Backups { get; private set; } = [];

    /// <summary>
    /// Whether <see cref="Backups"/> grows. A search turns that off when no restore is left, so that more states are equal.
    /// </summary>
    public bool KeepsBackups { get; private set; } = true;

    public Node this[int number] => _nodes[number - 1];

    public World Fork()
    {
        var fork = (World)MemberwiseClone();
        fork._nodes = [.. _nodes];
        fork._ownedNodes = 0;
        fork.Events = [.. Events];
        fork.History = History.Copy();
        return fork;
    }

    public Node Edit(int number)
    {
        if ((_ownedNodes & 1 << number) == 0) _nodes[number - 1] = this[number].Copy();
        _ownedNodes |= 1 << number;
        return this[number];
    }

    public void DiscardBackups()
    {
        KeepsBackups = false;
        Backups = [];
    }

    /// <summary>
    /// Returns the fingerprint of the state. It ignores the order of the events if <paramref name="isOrdered"/> is false.
    /// </summary>
    public ulong GetHash(bool isOrdered)
    {
        var hash = StateHash.Add(StateHash.Of(History), (ulong)Partition.Bits);
        foreach (var node in _nodes) hash = StateHash.Add(hash, node.Hash);
        foreach (var next in Events) hash = isOrdered && !next.IsDelayed ? StateHash.Add(hash, next.Hash) : hash + next.Hash;

        // Only the order within one disk matters, and each state of a disk determines its place.
        foreach (var backup in Backups) hash += StateHash.Of(backup);
        return hash;
    }

    /// <summary>Replaces a node's process by one that starts on <paramref name="disk"/>. Its messages stay under way.</summary>
    public void Start(int number, Disk disk, bool mayHaveForgotten)
    {
        if (mayHaveForgotten && this[number].Disk != disk) AddBackup(this[number]);
        Events.RemoveAll(next => next.From == number && (next.IsLocal || next.Input is SnapshotArrived));
        _starts++;
        _nodes[number - 1] = new(number, _starts, Shape.CreateOptions(number, disk, _starts), disk) { MayHaveForgotten = mayHaveForgotten };
        _ownedNodes |= 1 << number;
        Turn(number);
    }

    /// <summary>Restarts a node on an empty disk, whose incarnation comes from the clock.</summary>
    public void Wipe(int number, bool isJoining) => Start(number, new((ulong)_starts + 1, isJoining), mayHaveForgotten: true);

    public void Tick(int number)
    {
        Edit(number).Now += Shape.TickTime;
        Turn(number, Core.Raft.Messages.Tick.Instance);
        if (this[number] is not { IsStopped: false, Core.NeedsNewDirectory: true } node) return;

        // Every restore is detected here, and a detected copy can catch up.
        if (node.Core.KnownIncarnation <= node.Disk.Incarnation)
            throw new ViolationException("DirectoryIsKept", $"{number} discards a directory that the cluster has not replaced");
        Wipe(number, isJoining: true);
    }

    public void TakeSnapshot(int number)
    {
        var node = Edit(number);
        var metadata = SnapshotMetadata.None.After(History.Committed.AsSpan()[..(int)node.AppliedIndex]);
        Store(node, node.Disk with { Snapshot = metadata });
        Turn(number, new SnapshotTaken(metadata.Index));
    }

    public void SendSnapshot(int from, int to) =>
        Events.Add(new(from, to, new SnapshotArrived(Shape.ToId(from), this[from].Core.Term, this[from].Disk.Snapshot)));

    public bool CanArrive(Event next) => Partition.Contains(next.From) == Partition.Contains(next.To);

    /// <summary>Returns the position of the event that arrives next unless a step intervenes, or -1.</summary>
    public int FindNext()
    {
        for (var at = 0; at < Events.Count; at++)
            if (!Events[at].IsDelayed && CanArrive(Events[at]))
                return at;
        return -1;
    }

    public Event Take(int at)
    {
        var taken = Events[at];
        Events.RemoveAt(at);
        return taken;
    }

    public void Lose(Event lost)
    {
        if (lost.Input is SnapshotArrived) Events.Add(new(lost.From, lost.From, new SnapshotFailed(Shape.ToId(lost.To))));
    }

    public void Deliver(Event next)
    {
        if (this[next.To].IsStopped) Lose(next);
        else if (Complete(next) is { } input) Turn(next.To, input);
    }

    /// <summary>Carries out the I/O that an event stands for, and returns the input that the core gets now, if any.</summary>
    public RaftInput? Complete(Event next)
    {
        var node = Edit(next.To);
        switch (next.Input)
        {
            case WriteDone:
                var request = node.Writes[0];
                node.Writes = node.Writes.RemoveAt(0);
                Store(node, node.Disk.Write(request));
                DurabilityChecks.OnWritten(node, request);
                foreach (var message in request.OnceDurable) Send(node, message);
                return Report(node, new Persisted(request.LastIndex, request.Generation, request.Sequence));
            case ReadDone(var read):
                var entries = node.Disk.Entries.RemoveAll(entry => entry.Index < read.From || entry.Index > read.Last);
                return new EntriesRead(read.Reader, entries);
            case SnapshotArrived arrived:
                Events.Add(new(next.From, next.From, new SnapshotSent(Shape.ToId(next.To), arrived.Metadata)));
                return arrived;
            case SnapshotInstalled installed:
                Store(node, node.Disk with { Snapshot = installed.Metadata });
                node.AppliedIndex = installed.Metadata.Index;
                return installed;
            default:
                return next.Input;
        }
    }

    /// <summary>Passes the inputs to a core in one turn, checks the result, and carries out the effects.</summary>
    public void Turn(int number, params ReadOnlySpan<RaftInput> inputs)
    {
        var node = Edit(number);
        var core = node.Core;
        var membership = core.Membership;
        core.BeginTurn();
        foreach (var input in inputs)
        {
            node.IsStopped |= input is Received(var message) && core.IsFromMissedHistory(message);
            if (node.IsStopped) return;
            Requests.OnInput(node, input);
            core.Step(node.Now, input);
        }

        core.HasWaiters = !Shape.Has(Tuning.NoWaiters);
        var effects = core.EndTurn();
        if (core.Branch != node.Disk.Branch) Store(node, node.Disk with { Branch = core.Branch });
        if (!core.IsCopy && node.Disk.Origin != Origin.Original) node.Disk = node.Disk with { Origin = Origin.Original };
        History.OnTurnEnded(this, node, membership, effects);
        DurabilityChecks.OnTurnEnded(this, node);
        CarryOut(node, effects);
    }

    private void CarryOut(Node node, Effects effects)
    {
        var number = node.Number;
        foreach (var message in effects.Messages) Send(node, message);
        if (effects.Persist is { } request)
        {
            node.Writes = node.Writes.Add(request);
            Events.Add(new(number, number, WriteDone.Instance));
        }

        foreach (var read in effects.LogReads) Events.Add(new(number, number, new ReadDone(read)));
        foreach (var to in effects.SnapshotRequests) SendSnapshot(number, (int)to.Value);
        if (effects.InstallSnapshot is { } metadata) Events.Add(new(number, number, new SnapshotInstalled(metadata)));
        if (effects.Apply is not [.., var last]) return;
        node.AppliedIndex = last.Index;
        if (Report(node, new Applied(last.Index)) is { } applied) Turn(number, applied);
    }

    /// <summary>Returns the input if the core gets it at once, and otherwise makes it an event.</summary>
    private RaftInput? Report(Node node, RaftInput input)
    {
        if (!Shape.Has(Tuning.LateReports)) return input;
        Events.Add(new(node.Number, node.Number, input));
        return null;
    }

    private void Send(Node node, RaftMessage message)
    {
        DurabilityChecks.OnSent(this, node, message);
        if (message is HeartbeatReply) History.Requests = History.Requests.ConfirmedBy(node.Number);
        Events.Add(new(node.Number, (int)message.To.Value, new Received(message)));
    }

    private void Store(Node node, Disk disk)
    {
        AddBackup(node);
        node.Disk = disk;
    }

    private void AddBackup(Node node)
    {
        if (KeepsBackups) Backups = Backups.Add((node.Number, node.Disk));
    }
}
