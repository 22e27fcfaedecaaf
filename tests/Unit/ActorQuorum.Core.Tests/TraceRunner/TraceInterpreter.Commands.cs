using System.Text;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.TraceRunner;

// One method for each command. traces/README.md describes them, and a test checks that none is missing there.
internal sealed partial class TraceInterpreter
{
    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(60);

    public static SortedDictionary<string, (string Usage, Action<TraceInterpreter, TraceCommand> Run)> Commands { get; } =
        new(StringComparer.Ordinal)
    {
        ["add-nodes"] = ("COUNT|NAME... [log=(RUN...)] [term=TERM] [append-bytes=N] [trailing=N] [fresh]", (w, c) => w.AddNodes(c)),
        ["disk"] = ("[NODE] auto|manual", (w, c) => w.Disk(c)),
        ["persist"] = ("NODE", (w, c) => w.Persist(c)),
        ["write"] = ("NODE", (w, c) => w.Write(c)),
        ["acknowledge"] = ("NODE", (w, c) => w.Acknowledge(c)),
        ["deliver"] = ("[from=NODE] [to=NODE] [kind=WORDS]", (w, c) => w.Deliver(w.ParseMessageFilter(c))),
        ["drop"] = ("[from=NODE] [to=NODE] [kind=WORDS]", (w, c) => w.Drop(c)),
        ["isolate"] = ("NODE", (w, c) => w.Isolate(c)),
        ["heal"] = ("[NODE]", (w, c) => w.Heal(c)),
        ["disconnect"] = ("NODE NODE", (w, c) => w.Disconnect(c)),
        ["stabilize"] = ("[NODE]", (w, c) => w.Stabilize(c)),
        ["tick"] = ("[NODE] TIME", (w, c) => w.Tick(c)),
        ["run"] = ("TIME", (w, c) => w.RunFor(c)),
        ["campaign"] = ("NODE", (w, c) => w.Campaign(c)),
        ["send-heartbeat"] = ("NODE", (w, c) => w.SendHeartbeat(c)),
        ["propose"] = ("NODE COMMAND", (w, c) => w.Propose(c)),
        ["read"] = ("NODE", (w, c) => w.Read(c)),
        ["hand-over"] = ("NODE", (w, c) => w.HandOver(c)),
        ["crash"] = ("NODE", (w, c) => w.Crash(c)),
        ["restart"] = ("NODE", (w, c) => w.Restart(c)),
        ["wipe"] = ("NODE", (w, c) => w.Wipe(c)),
        ["solo"] = ("NODE", (w, c) => w.Solo(c)),
        ["reset"] = ("NODE", (w, c) => w.Reset(c)),
        ["attach"] = ("NODE NEW... [timeout=TIME]", (w, c) => w.Attach(c)),
        ["learn"] = ("NODE NEW...", (w, c) => w.Learn(c)),
        ["promote"] = ("NODE NODE...", (w, c) => w.Promote(c)),
        ["detach"] = ("NODE NODE...", (w, c) => w.Detach(c)),
        ["join"] = ("NEW", (w, c) => w.Join(c)),
        ["take-snapshot"] = ("NODE", (w, c) => w.TakeSnapshot(c)),
        ["deliver-snapshot"] = ("[from=NODE] [to=NODE]", (w, c) => w.DeliverSnapshot(c)),
        ["lose-snapshot"] = ("[from=NODE] [to=NODE]", (w, c) => w.LoseSnapshot(c)),
        ["status"] = ("[NODE]", (w, c) => w.Status(c)),
        ["log"] = ("[NODE]", (w, c) => w.Log(c)),
    };

    private void AddNodes(TraceCommand command)
    {
        if (_cluster is not null) throw new TraceException("'add-nodes' must come before all other commands");
        foreach (var line in _nodes.Add(command)) _report.Line(line);
    }

    private void Disk(TraceCommand command)
    {
        var isManual = command.Flag("manual");
        if (isManual == command.Flag("auto")) throw new TraceException("'disk' needs 'auto' or 'manual'");
        foreach (var node in GetNodes(command))
        {
            _report.Cause($"the disk of {Name(node)} works {(isManual ? "when told to" : "by itself")}");
            if (isManual) _manualDisks.Add(node.Id);
            else if (_manualDisks.Remove(node.Id) && node.IsUp) FinishDisk(node);
        }
    }

    private void Persist(TraceCommand command) => FinishDisk(NextLiveNode(command));

    private void Write(TraceCommand command)
    {
        var node = NextLiveNode(command);
        if (!node.Disk.TryPeekSequence(out var sequence)) throw new TraceException($"the disk of {Name(node)} has no pending write");
        _report.Cause($"{Name(node)}: disk #{sequence} is durable, not yet known to {Name(node)}");
        if (!_unreportedWrites.TryGetValue(node.Id, out var queue)) _unreportedWrites[node.Id] = queue = new();
        queue.Enqueue(Write(node));
    }

    private void Acknowledge(TraceCommand command)
    {
        var node = NextLiveNode(command);
        if (!Acknowledge(node)) throw new TraceException($"{Name(node)} has no completed write to acknowledge; 'write' first");
    }

    private Func<RaftMessage, bool> ParseMessageFilter(TraceCommand command)
    {
        var from = command.Option("from") is { } sender ? GetNode(sender).Id : MemberId.None;
        var to = command.Option("to") is { } receiver ? GetNode(receiver).Id : MemberId.None;
        var kind = command.Option("kind")?.Trim('(', ')');
        if (kind is not null && !TraceText.Kinds.Contains(kind))
            throw new TraceException($"unknown message kind '{kind}'; the kinds are: {string.Join(", ", TraceText.Kinds)}");
        return m => (from.IsNone || m.From == from) && (to.IsNone || m.To == to) && (kind is null || TraceText.Kind(m) == kind);
    }

    private void Drop(TraceCommand command)
    {
        var filter = ParseMessageFilter(command);
        foreach (var message in Cluster.Network.Where(filter).ToList())
        {
            Cluster.Network.Remove(message);
            Lose(message);
        }
    }

    private void Isolate(TraceCommand command)
    {
        var node = NextNode(command);
        _isolated.Add(node.Id);
        _report.Cause($"{Name(node)} is cut off");
    }

    private void Heal(TraceCommand command)
    {
        foreach (var node in GetNodes(command))
            if (_isolated.Remove(node.Id)) _report.Cause($"{Name(node)} is connected again");
    }

    private void Disconnect(TraceCommand command)
    {
        var node = NextLiveNode(command);
        var peer = NextNode(command);
        foreach (var message in Cluster.Network.Where(m => m.From == node.Id && m.To == peer.Id).ToList())
        {
            Cluster.Network.Remove(message);
            Lose(message);
        }

        _report.Cause($"{Name(node)} lost its connection to {Name(peer)}");
        Turn(node, new Unreachable(peer.Id));
    }

    private void Stabilize(TraceCommand command)
    {
        if (command.TryNext() is not { } name)
        {
            Stabilize(_ => true);
            return;
        }

        var id = GetNode(name).Id;
        Stabilize(m => m.From == id || m.To == id);
    }

    private void Tick(TraceCommand command)
    {
        var word = command.Next("a time");
        if (command.TryNext() is { } time) Advance(Time(time), [GetNode(word)]);
        else Advance(Time(word), Cluster.Nodes);
    }

    private void RunFor(TraceCommand command)
    {
        _report.IsQuiet = true;
        Advance(Time(command.Next("a time")), Cluster.Nodes, () =>
        {
            Stabilize(_ => true);
            return true;
        });
    }

    private void Campaign(TraceCommand command)
    {
        var node = NextLiveNode(command);
        if (node.Role == Role.Leader) throw new TraceException($"{Name(node)} is the leader, so it has no election deadline");
        var before = node.RoleChanges.Count;
        _report.Cause($"{Name(node)} waits until its election deadline");
        bool IsWaiting() => !node.RoleChanges.Skip(before).Any(c => c.Cause == RoleCause.LeaderSilent);
        AdvanceSilently(CoreCluster.Timeout * 4, node, IsWaiting);
    }

    private void SendHeartbeat(TraceCommand command)
    {
        var node = NextLiveNode(command);
        if (node.Role != Role.Leader) throw new TraceException($"{Name(node)} is not the leader, so it sends no heartbeats");
        bool IsWaiting() => !Cluster.Network.Any(m => m is Heartbeat && m.From == node.Id);
        Cluster.Network.RemoveAll(m => m is Heartbeat && m.From == node.Id);
        _report.Cause($"{Name(node)} waits until its heartbeat is due");
        AdvanceSilently(CoreCluster.Heartbeat * 2, node, IsWaiting);
    }

    private void Propose(TraceCommand command)
    {
        var node = NextLiveNode(command);
        var payload = command.Next("a command");
        var id = ++_lastRequestId;
        _report.Cause($"{Name(node)} is asked for {payload}: request {id}");
        Turn(node, new Propose(id, Encoding.UTF8.GetBytes(payload)));
    }

    private void Read(TraceCommand command)
    {
        var node = NextLiveNode(command);
        var id = ++_lastRequestId;
        _report.Cause($"{Name(node)} is asked to read: request {id}");
        Turn(node, new Read(id));
    }

    private void HandOver(TraceCommand command)
    {
        var node = NextLiveNode(command);
        _report.Cause($"{Name(node)} is asked to hand over");
        Turn(node, Core.Raft.Messages.HandOver.Instance);
    }

    private void Crash(TraceCommand command)
    {
        var node = NextLiveNode(command);
        node.IsUp = false;
        _unreportedWrites.Remove(node.Id);
        _report.Cause($"{Name(node)} is down");
        foreach (var persist in node.Disk)
        {
            _report.Detail($"loses disk #{persist.Sequence}: {Observer.FormatWrite(node, persist)}");
            foreach (var message in persist.OnceDurable)
                _report.Detail($"  never sends {_nodes.GetName(message.To)}: {_text.Message(message)}");
        }
    }

    private void Restart(TraceCommand command)
    {
        var node = NextNode(command);
        RequireDown(node);
        node = node.Restart();
        _report.Cause(
            $"{Name(node)} finds term={node.Term} vote={_text.Vote(node.Core.Vote)} {TraceText.Log(node.Snapshot, node.Entries)}");
    }

    private void Wipe(TraceCommand command)
    {
        var node = NextNode(command);
        RequireDown(node);
        var cluster = GetCluster(node);
        node = node.Wipe();
        AssignCluster(node, cluster);
        var incarnation = node.Options.Incarnation;
        _report.Cause($"{Name(node)} finds an empty disk, incarnation {incarnation} instead of {incarnation - 1}");
    }

    private void Status(TraceCommand command)
    {
        foreach (var node in GetNodes(command)) _report.Line(FormatStatus(node));
    }

    private string FormatStatus(CoreNode node)
    {
        var (state, name) = (node.State, Name(node));
        var cluster = GetCluster(node) is { IsNone: false } founder ? $" cluster-of={_nodes.GetName(founder)}" : "";
        if (!node.IsUp)
            return $"{name} down{cluster}: term={state.Term} vote={_text.Vote(state.Vote)} {TraceText.Log(node.Snapshot, node.Entries)}";
        var core = node.Core;
        var flags = (core.CanVote ? "" : " unproven") + (_isolated.Contains(node.Id) ? " cut-off" : "") + cluster;
        return $"{name} {TraceText.Role(core.Role)}{flags}: term={core.Term} vote={_text.Vote(core.Vote)} leader={_text.Vote(core.Leader)} "
            + $"commit={core.CommitIndex} applied={core.AppliedIndex} durable={core.Log.DurableIndex} "
            + TraceText.Log(node.Snapshot, node.LogEntries);
    }

    private void Log(TraceCommand command)
    {
        foreach (var node in GetNodes(command)) _report.Line($"{Name(node)}: {_text.Contents(node.IsUp ? node.LogEntries : node.Entries)}");
    }

    /// <summary>Advances one node's clock until an event occurs. The duration depends on the seed, so it is not printed.</summary>
    private void AdvanceSilently(TimeSpan limit, CoreNode node, Func<bool> isWaiting)
    {
        for (var end = Cluster.Now + limit; Cluster.Now < end && isWaiting();)
        {
            Cluster.Now += CoreCluster.TickTime;
            Turn(node, Core.Raft.Messages.Tick.Instance);
        }
    }

    private static TimeSpan Time(string word)
    {
        var time = word switch
        {
            [.. var number, 'm', 's'] => TimeSpan.FromMilliseconds(TraceNodes.Number(number, (long)MaxTime.TotalMilliseconds)),
            [.. var number, 's'] => TimeSpan.FromSeconds(TraceNodes.Number(number, (long)MaxTime.TotalSeconds)),
            _ => throw new TraceException($"'{word}' is not a duration such as 300ms or 2s"),
        };
        return time > TimeSpan.Zero && time.Ticks % CoreCluster.TickTime.Ticks == 0
            ? time
            : throw new TraceException($"'{word}' must be a positive multiple of {CoreCluster.TickTime.TotalMilliseconds}ms");
    }
}
