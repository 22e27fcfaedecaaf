using ActorQuorum.Actors.Routing;
using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks;
using ActorQuorum.BackgroundTasks.Admission;
using ActorQuorum.BackgroundTasks.Leases;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.Actors.Routing;

/// <summary>A real router and lease manager. The test fakes the core, the storage, other background tasks and other members.</summary>
internal sealed class RouterFixture : IAdmissionCheck
{
    private readonly ActorFixture _actors = new();
    private readonly IndexWaiters _waiters = new();
    private readonly List<object> _work = [];
    private readonly BackgroundTaskContext _duty;
    private readonly WriteAdmission _admission;

    public RouterFixture(int level, NodeOptions? options = null, MemoryBudget? memory = null)
    {
        Node = TestReplica.Create(Peers, options, seed: 1 << 20, memory: memory);
        if (level > FeatureLevel.Initial) Node.Store.RaiseLevel(1, level);
        Pending = new(Node.View, Node.Options.Limits, Node.Health, Node.Memory, Node.Metrics);
        _duty = new(Node.View, () => Now, work => (work is AwaitIndexes ? _actors.Storage : _work).Add(work));
        _admission = new(
            _duty, Node.Options, Node.Health, Node.ServiceStatus, Node.Disk, Node.Peers,
            Node.MaxMemtableBytes, Node.Problems, Node.Metrics);
        Leases = new(_duty, Node.Options.Limits, Node.Metrics, () => HasRoom, _admission);
        Router = new(
            _actors.Context, Node.View, Node.Options, Node.Health, Node.Store.Commands, Node.Store.Retries, Node.Memory, Node.Peers,
            Node.Revisions, Node.Metrics, Pending, [this, Leases], command => command, Leases, _work);

        // No command waits for a round.
        _actors.Context.IsQuorumFar = true;
        Publish(1);
    }

    public RecordedPeers Peers { get; } = new();

    public Replica Node { get; }

    public PendingRequests Pending { get; }

    public LeaseManager Leases { get; }

    public RequestRouter Router { get; }

    public Hold? Hold { get; set; }

    public bool HasRoom { get; set; } = true;

    public TimeSpan Now => _actors.Context.Now;

    public MemberId Leader => Node.View.Core.Leader;

    public bool IsLeading => Leader == Node.View.Self;

    public long Applied => Node.View.State.AppliedIndex;

    public static List<PeerMessage> Unpack(PeerMessage message) =>
        message is RequestBatch batch ? [.. batch.Forwards, .. batch.Replies] : [message];

    public Hold? Admit(Request request) => Hold;

    public void Elect(MemberId leader, long term = 1, long lastIndex = 0)
    {
        Node.ElectionStatus.Core = new(leader == Node.View.Self ? Role.Leader : Role.Follower, term, leader, lastIndex, 0, true);
        if (_duty.Update(Node.View.Core)) Leases.Handle(new Elected());
        Router.OnElectionTurn(new([], [], [], Node.View.Core));
    }

    /// <summary>The only other voter asks the leader to slow down.</summary>
    public void ReportPace(WriteRateLimits pace)
    {
        Peers.Level = FeatureLevel.Current;
        _duty.Membership = new([new Voter(Node.View.Self, 1), new Voter(new(2), 1)]);
        _admission.Handle(new FromPeer(new(2), pace));
    }

    public void Refuse(long id, bool isOverloaded = false)
    {
        _duty.Continue(id, isRejected: true);
        Router.OnElectionTurn(new([new Refused(id, isOverloaded)], [], [], Node.View.Core));
    }

    public void Confirm(long id, long index) => Router.OnElectionTurn(new([], [new(index, [id])], [], Node.View.Core));

    public void Decide(MembershipTurn turn) => Router.OnElectionTurn(new ElectionTurn([], [], [], Node.View.Core) { Membership = turn });

    public void Publish(long index) => Node.StorageStatus.State = Node.Store.Publish(index, 1) with { QuotaBytes = 1L << 50 };

    public void End(CompletedWait wait)
    {
        if (wait.RequestId < 0) _duty.Continue(wait.RequestId, isRejected: false);
        else Router.OnWaitEnded(wait);
    }

    public void Tick(TimeSpan after = default)
    {
        _actors.Advance(after);
        Leases.Tick();
        Router.Tick();
    }

    public List<T> Take<T>() => [.. Flush().Select(sent => sent.Message).OfType<T>()];

    /// <summary>Ends the turn and the waits for applied indexes. Returns what was sent to the core and to other members.</summary>
    public List<(MemberId To, object Message)> Flush()
    {
        Router.Flush();
        _actors.Advance(TimeSpan.Zero);
        foreach (var (id, index) in _actors.Storage.OfType<AwaitIndexes>().SelectMany(next => next.Waits)) _waiters.AddRead(id, index);
        _actors.Storage.Clear();
        foreach (var wait in _waiters.TakeCompleted(Applied)) End(wait);
        Router.Flush();
        List<(MemberId, object)> sent = [.. _work.Select(work => (Node.View.Self, work))];
        _work.Clear();
        foreach (var (to, message) in Peers.Take()) sent.AddRange(Unpack(message).Select(part => (to, (object)part)));
        return sent;
    }
}
