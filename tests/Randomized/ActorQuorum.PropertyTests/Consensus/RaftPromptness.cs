using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// Injects one fault at a time into a cluster whose messages and disks take no time. Raft's timers hide most omissions, so this test checks
/// when the work is done, and with how many messages. Times are in milliseconds.
/// </summary>
internal sealed class RaftPromptness
{
    private const int ElectionTime = LoneCore.ElectionTime;
    private const int HeartbeatTime = 50;
    private const int TickTime = 10;

    private readonly Random _random;
    private readonly CoreCluster _cluster;
    private readonly List<RaftMessage> _sent = [];
    private long _request;

    private RaftPromptness(Random random)
    {
        _random = random;
        _cluster = CoreCluster.Of(random.Pick(3, 5), options => options with { TrailingEntries = 2, Seed = (ulong)random.Next() });
        _cluster.OnSent = (_, message) => _sent.Add(message);
        _cluster.Elect(1);
    }

    private CoreNode Leader => _cluster.Nodes.Where(node => node.Role == Role.Leader).MaxBy(node => node.Term)!;

    [PropertyTest("raft-promptness", seeds: 4)]
    public static void Raft_recovers_from_one_fault_promptly_and_with_few_messages(ulong seed) => new RaftPromptness(new((int)seed)).Run();

    private void Run()
    {
        for (var round = 0; round < 100; round++)
        {
            Idle();
            Write();
            Pass(_random.Next(ElectionTime));
            _sent.Clear();
            var follower = _random.Pick(_cluster.Nodes.Except([Leader]).ToList());
            _random.Pick<Action<CoreNode>>(
                Read, Read, LoseEntries, LoseConnection, LoseSnapshots, FailSnapshots, Restart, Pause, HandOver, Depose)(follower);
            Assert.All(_cluster.Nodes, node => Check.Equal(Leader.DurableIndex, node.CommitIndex));
        }
    }

    /// <summary>Delivers all but the lost messages. Snapshots stay on their way.</summary>
    private void Exchange(Func<RaftMessage, bool>? isLost = null)
    {
        for (var round = 0; round < 100; round++)
        {
            foreach (var node in _cluster.Nodes) node.Sync();
            if (isLost is not null) _cluster.Drop(isLost);
            if (_cluster.Deliver() == 0) return;
        }

        Assert.Fail("the messages do not end");
    }

    /// <summary>Returns the time that has passed.</summary>
    private int Pass(int limit, Func<RaftMessage, bool>? isLost = null, Func<bool>? until = null)
    {
        var time = 0;
        for (Exchange(isLost); time < limit && until?.Invoke() != true; time += TickTime)
        {
            _cluster.Advance(CoreCluster.TickTime, [.. _cluster.Nodes]);
            Exchange(isLost);
        }

        return time;
    }

    private void Propose(int sizeBytes = 8) => Leader.Turn(new Propose(++_request, new byte[sizeBytes]));

    private List<AppendEntries> ListAppends(CoreNode to) => [.. _sent.OfType<AppendEntries>().Where(append => append.To == to.Id)];

    /// <summary>Each follower gets a heartbeat in each interval, and one check of its position in an election timeout.</summary>
    private void Idle()
    {
        _sent.Clear();
        Pass(ElectionTime);
        var followers = _cluster.Nodes.Count - 1;
        Check.Equal(followers * ElectionTime / HeartbeatTime, _sent.Count(message => message is Heartbeat));
        Check.InRange(_sent.Count(message => message is not (Heartbeat or HeartbeatReply)), 0, 2 * followers);
    }

    /// <summary>Entries leave at once, and only once. All members learn of their commit without a timer.</summary>
    private void Write()
    {
        _sent.Clear();
        var count = _random.Next(1, 5);
        for (var left = count; left > 0; left--) Propose();
        var appends = _sent.Count;
        Exchange();
        Check.Equal((count * (_cluster.Nodes.Count - 1), appends), (appends, _sent.Count(message => message is AppendEntries)));
        Assert.DoesNotContain(_sent, message => message is HeartbeatReply);
        Assert.All(_cluster.Nodes, node => Check.Equal(Leader.DurableIndex, node.CommitIndex));
    }

    /// <summary>A read waits for a heartbeat only if it can wait, or if a follower has fallen silent without notice.</summary>
    private void Read(CoreNode follower)
    {
        for (var left = 8; left > 0; left--)
        {
            var canWait = _random.OneIn(3);
            var isSilent = _random.OneIn(3);
            var isReported = isSilent && _random.OneIn(2);
            var count = canWait || isSilent ? 1 : _random.Next(1, 4);
            Leader.Reads.Clear();
            for (var read = 0; read < count; read++) Leader.Turn(new Read(++_request) { CanWait = canWait });
            if (isReported) Leader.Turn(new Unreachable(follower.Id));
            var mayWait = left < 8 && (canWait || (isSilent && !isReported));
            Pass(mayWait ? HeartbeatTime : 0, message => isSilent && message.From == follower.Id, () => Leader.Reads.Count > 0);
            Check.Equal(count, Leader.Reads.Sum(ready => ready.RequestIds.Length));
        }

        // Steady reads must not starve the followers that they do not need.
        for (var time = 0; time < 2 * ElectionTime; time += Pass(TickTime)) Leader.Read(++_request);
        Assert.DoesNotContain(_sent, message => message is RequestVote);
    }

    /// <summary>The leader asks for a follower's position one election timeout after the first entry that stays unacknowledged.</summary>
    private void LoseEntries(CoreNode follower)
    {
        var waited = 0;
        while (waited < 2 * ElectionTime && !HasAsked())
        {
            Propose();
            waited += Pass(_random.Next(1, 200), message => message is AppendEntries && message.To == follower.Id, HasAsked);
        }

        Check.InRange(waited, ElectionTime, ElectionTime + HeartbeatTime);
        Pass(ElectionTime + HeartbeatTime);

        bool HasAsked() => ListAppends(follower).Exists(append => append.Entries.IsEmpty);
    }

    /// <summary>After a reported loss, one probe follows each heartbeat. A large entry is not repeated in them.</summary>
    private void LoseConnection(CoreNode follower)
    {
        Propose(sizeBytes: 2000);
        Leader.Turn(new Unreachable(follower.Id));
        _sent.Clear();
        var beats = _random.Next(4);
        Pass(beats * HeartbeatTime, message => message is AppendEntries && message.To == follower.Id);
        var probes = ListAppends(follower);
        Check.Equal((beats, Math.Min(beats, 1)), (probes.Count, probes.Count(probe => !probe.Entries.IsEmpty)));
        Pass(HeartbeatTime);
    }

    private void NeedSnapshot(CoreNode follower)
    {
        for (var left = 5; left > 0; left--) Propose();
        Exchange(message => message.To == follower.Id);
        Leader.TakeSnapshot();
        Leader.Turn(new Unreachable(follower.Id));
        Check.InRange(AwaitSnapshot(), 0, HeartbeatTime);
    }

    private int AwaitSnapshot() => Pass(20 * ElectionTime, until: () => _cluster.Transfers.Count > 0);

    /// <summary>A follower gets one snapshot at a time. Another follows a lost connection, or ten timeouts without an answer.</summary>
    private void LoseSnapshots(CoreNode follower)
    {
        NeedSnapshot(follower);
        _sent.Clear();
        if (_random.OneIn(2)) Leader.Turn(new Unreachable(follower.Id));
        Pass(2 * ElectionTime);
        ListAppends(follower).ShouldBeEmpty();
        Leader.Turn(new SnapshotSent(follower.Id, Assert.Single(_cluster.Transfers).Metadata));
        _cluster.Transfers.Clear();
        var isReported = _random.OneIn(2);
        if (isReported) Leader.Turn(new Unreachable(follower.Id));
        Check.InRange(AwaitSnapshot() - (isReported ? 0 : 10 * ElectionTime), 0, HeartbeatTime);
        Propose();
        _cluster.Settle();
        Assert.DoesNotContain(Leader.Core.Followers, progress => progress.IsCatchingUp);
    }

    private void FailSnapshots(CoreNode follower)
    {
        NeedSnapshot(follower);
        foreach (var timeouts in ((int[])[1, 2, 4]).Take(_random.Next(4)))
        {
            _cluster.Transfers.Clear();
            Leader.Turn(new SnapshotFailed(follower.Id));
            Check.Equal(timeouts * ElectionTime, AwaitSnapshot());
        }

        _cluster.Settle();
        Assert.DoesNotContain(Leader.Core.Followers, progress => progress.IsCatchingUp);
    }

    private void Restart(CoreNode follower)
    {
        follower.Restart();
        Pass(ElectionTime + HeartbeatTime);
        Assert.DoesNotContain(_sent, message => message is RequestVote);
    }

    /// <summary>A paused follower first reads its messages, but a follower that is always late must still start an election.</summary>
    private void Pause(CoreNode follower)
    {
        for (var pause = 0; pause < 2; pause++)
        {
            follower.IsUp = false;
            _cluster.Run(2 * CoreCluster.Timeout);
            follower.IsUp = true;
            follower.Tick();
            Check.Equal(pause == 0 ? Role.Follower : Role.PreCandidate, follower.Role);
        }

        Pass(2 * ElectionTime);
    }

    /// <summary>The successor is told once, and leads as soon as it has all entries. The former leader ends its reads.</summary>
    private void HandOver(CoreNode successor)
    {
        var former = Leader;
        if (_random.OneIn(2)) Propose();
        former.Refused.Clear();
        former.Read(1);
        former.Read(2);
        former.Turn(new HandOver(successor.Id));
        Exchange(message => message is HeartbeatReply);
        Assert.Same(successor, Leader);
        Assert.Single(_sent, message => message is TimeoutNow);
        former.Read(3);
        Check.SameItems([1, 2, 3], former.Refused.Order());
    }

    /// <summary>A leader that has missed an election learns of it from any reply. Its stale entries cost only a few probes.</summary>
    private void Depose(CoreNode successor)
    {
        var former = Leader;
        successor.Receive(new TimeoutNow(0, former.Id, successor.Id, former.Term, former.Options.Incarnation));
        for (var left = 12; left > 0; left--) former.Propose(++_request);
        Exchange(IsOfFormer);
        for (var left = 12; left > 0; left--) Propose();
        Leader.Turn(new HandOver(MemberId.None));
        Exchange(IsOfFormer);
        if (_random.OneIn(2)) former.Propose(++_request);
        else former.Read(++_request);
        Exchange();
        Check.Equal((Role.Follower, Leader.Term), (former.Role, former.Term));
        _sent.Clear();
        Pass(HeartbeatTime);
        Check.InRange(ListAppends(former).Count, 1, 3);
        Assert.DoesNotContain(_sent, message => message is RequestVote);

        bool IsOfFormer(RaftMessage message) => message.From == former.Id || message.To == former.Id;
    }
}
