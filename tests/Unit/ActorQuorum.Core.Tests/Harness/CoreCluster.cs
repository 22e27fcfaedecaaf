using System.Collections.Immutable;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Tests.Harness;

/// <summary>
/// A test cluster. Messages stay in <see cref="Network"/> until the test delivers or drops them, and time passes only on request.
/// </summary>
internal sealed class CoreCluster
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(300);
    public static readonly TimeSpan Heartbeat = TimeSpan.FromMilliseconds(50);
    public static readonly TimeSpan TickTime = TimeSpan.FromMilliseconds(10);

    private readonly List<CoreNode> _nodes;
    private readonly HashSet<MemberId> _isolated = [];
    private readonly Func<RaftOptions, RaftOptions> _configure;

    private CoreCluster(int members, Func<int, DurableState> durable, Func<RaftOptions, RaftOptions>? configure)
    {
        Members = [.. Enumerable.Range(1, members).Select(Id)];
        _configure = configure ?? (options => options);
        _nodes = [.. Enumerable.Range(1, members).Select(n => new CoreNode(this, CreateOptions(n, GetIncarnation(n)), durable(n), []))];
    }

    public ImmutableArray<MemberId> Members { get; }

    public TimeSpan Now { get; set; } = TimeSpan.FromSeconds(1000);

    public List<RaftMessage> Network { get; } = [];

    public List<SnapshotTransfer> Transfers { get; } = [];

    public IReadOnlyList<CoreNode> Nodes => _nodes;

    public CoreNode this[int number] => _nodes[number - 1];

    public Action<CoreNode>? OnTurnEnded { get; set; }

    public Action<CoreNode, RaftMessage>? OnSent { get; set; }

    /// <summary>Called when a node has installed a snapshot, before its core is notified.</summary>
    public Action<CoreNode>? OnInstalled { get; set; }

    public static MemberId Id(int number) => new((ulong)number);

    public static ulong GetIncarnation(int number) => (ulong)number * 1000;

    /// <summary>Creates a cluster that is already bootstrapped: all members have their original data directory and can vote.</summary>
    public static CoreCluster Of(int members, Func<RaftOptions, RaftOptions>? configure = null) =>
        Of(members, _ => [], configure: configure);

    /// <summary>Creates a bootstrapped cluster with the given logs, each specified as a list of entry terms.</summary>
    public static CoreCluster Of(
        int members, Func<int, long[]> logTerms, Func<int, long>? term = null, Func<RaftOptions, RaftOptions>? configure = null) =>
        new(members, n => Founded(members, term?.Invoke(n) ?? logTerms(n).Append(0).Max(), logTerms(n)), configure);

    public static CoreCluster Fresh(int members, Func<RaftOptions, RaftOptions>? configure = null) =>
        new(members, _ => DurableState.Empty, configure);

    public static CoreCluster From(int members, Func<int, DurableState> durable, Func<RaftOptions, RaftOptions>? configure = null) =>
        new(members, durable, configure);

    public static ImmutableArray<Voter> View(int members) =>
        [.. Enumerable.Range(1, members).Select(n => new Voter(Id(n), GetIncarnation(n)))];

    public static DurableState Founded(int members, long term, params long[] logTerms) =>
        new(new(term, MemberId.None, true, View(members)), Logs.Of(logTerms));

    public CoreNode Replace(
        CoreNode old, DurableState durable, ulong incarnation, IReadOnlyList<Entry>? content = null, bool isJoining = false,
        bool isCopy = false)
    {
        old.IsUp = false;
        var number = (int)old.Id.Value;
        var options = CreateOptions(number, incarnation);
        if (isCopy) options = options with { IsCopy = true };
        return _nodes[number - 1] = new(this, options with { IsJoining = options.IsJoining || isJoining }, durable, content ?? []);
    }

    /// <summary>Starts an additional node with an empty disk. The node is not part of the initial configuration.</summary>
    public CoreNode Join()
    {
        var number = _nodes.Count + 1;
        _nodes.Add(new(this, CreateOptions(number, GetIncarnation(number)), DurableState.Empty, []));
        return _nodes[^1];
    }

    public static Newcomer CreateNewcomer(int number) => new(Id(number), new($"n{number}", $"n{number}:7101", $"n{number}:2379"));

    public void Send(CoreNode node, IEnumerable<RaftMessage> messages)
    {
        foreach (var message in messages)
        {
            OnSent?.Invoke(node, message);
            Network.Add(message);
        }
    }

    public void TurnEnded(CoreNode node) => OnTurnEnded?.Invoke(node);

    public IEnumerable<T> Sent<T>(Func<T, bool>? where = null) where T : RaftMessage =>
        Network.OfType<T>().Where(m => where?.Invoke(m) ?? true);

    public void Isolate(CoreNode node) => _isolated.Add(node.Id);

    public void Reconnect(CoreNode node) => _isolated.Remove(node.Id);

    public int Drop(Func<RaftMessage, bool>? filter = null) => Network.RemoveAll(m => filter?.Invoke(m) ?? true);

    /// <summary>Delivers the matching messages, each in its own turn. New messages stay in the network.</summary>
    public int Deliver(Func<RaftMessage, bool>? filter = null)
    {
        var batch = Network.Where(m => filter?.Invoke(m) ?? true).ToList();
        foreach (var message in batch)
        {
            Network.Remove(message);
            DeliverOne(message);
        }

        return batch.Count;
    }

    /// <summary>Delivers the snapshots that are being transferred, and reports the result to their senders.</summary>
    public int DeliverSnapshots()
    {
        var batch = Transfers.ToList();
        Transfers.Clear();
        foreach (var transfer in batch) DeliverOne(transfer);
        return batch.Count;
    }

    public void DeliverOne(SnapshotTransfer transfer)
    {
        var isLost = _isolated.Contains(transfer.From.Id) || _isolated.Contains(transfer.To) || !this[(int)transfer.To.Value].IsUp;
        if (!isLost) this[(int)transfer.To.Value].Receive(transfer);
        if (!transfer.From.IsUp) return;
        transfer.From.Turn(isLost ? new SnapshotFailed(transfer.To) : new SnapshotSent(transfer.To, transfer.Metadata));
    }

    public void DeliverOne(RaftMessage message)
    {
        if (_isolated.Contains(message.From) || _isolated.Contains(message.To) || message.To.Value > (ulong)_nodes.Count) return;
        var node = this[(int)message.To.Value];
        if (node.IsUp) node.Receive(message);
    }

    /// <summary>Delivers messages and completes disk writes until nothing is left. No time passes.</summary>
    public void Settle()
    {
        for (var round = 0; round < 1000; round++)
        {
            foreach (var node in _nodes.Where(n => n.IsUp)) node.Sync();
            var arrived = DeliverSnapshots();
            foreach (var node in _nodes.Where(n => n.IsUp && n.Installing is not null)) node.Install();
            if (Deliver() + arrived == 0 && _nodes.All(n => n.Disk.Count == 0 || !n.IsUp)) return;
        }

        throw new InvalidOperationException("the cluster did not settle within 1000 rounds");
    }

    /// <summary>Advances time tick by tick, and lets the cluster settle after each tick.</summary>
    public void Run(TimeSpan time) => RunUntil(() => false, time, isRequired: false);

    public void RunUntil(Func<bool> condition, TimeSpan? limit = null, bool isRequired = true)
    {
        var end = Now + (limit ?? TimeSpan.FromSeconds(20));
        while (Now < end)
        {
            if (condition()) return;
            Now += TickTime;
            foreach (var node in _nodes.Where(n => n.IsUp).ToList()) node.Tick();
            Settle();
        }

        if (isRequired) throw new InvalidOperationException($"the expected state was not reached:\n{string.Join('\n', _nodes)}");
    }

    /// <summary>Advances the time for these nodes only. No message is delivered, and no disk write completes.</summary>
    public void Advance(TimeSpan time, params CoreNode[] nodes)
    {
        for (var end = Now + time; Now < end;)
        {
            Now += TickTime;
            foreach (var node in nodes) node.Tick();
        }
    }

    /// <summary>Advances the time of one node to its election deadline. Its messages stay in the network.</summary>
    public void AdvanceToDeadline(CoreNode node)
    {
        var changes = node.RoleChanges.Count;
        for (var ticks = 0; ticks < 200; ticks++)
        {
            Advance(TickTime, node);
            if (node.RoleChanges.Skip(changes).Any(c => c.Cause == RoleCause.LeaderSilent)) return;
        }

        throw new InvalidOperationException($"{node.Id} does not campaign");
    }

    /// <summary>Makes a node the leader: its election deadline passes first, and all others vote for it.</summary>
    public CoreNode Elect(int number)
    {
        var node = this[number];
        AdvanceToDeadline(node);
        Settle();
        node.Role.ShouldBe(Role.Leader);
        return node;
    }

    private RaftOptions CreateOptions(int number, ulong incarnation) => _configure(new()
    {
        Self = Id(number),
        Incarnation = incarnation,
        Members = number <= Members.Length ? Members : [],
        IsJoining = number > Members.Length,
        Contact = number > Members.Length ? CreateNewcomer(number).Contact : MemberContact.Unknown,
        Heartbeat = Heartbeat,
        ElectionTimeout = Timeout,
        Seed = (ulong)number * 7919,
    });
}
