using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.Server.Tests.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.Server.Tests;

/// <summary>A node without a cluster. It applies commands directly to a store. A test can make it fail or keep callers waiting.</summary>
internal class FakeNode : IQuorumNode, IMembershipNode, IServedNode
{
    private readonly Lock _gate = new();
    private readonly KeyValueStore _store = CreateStore();
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _index;
    private int _waiting;
    private int _blockedCount;
    private int _proposals;

    /// <summary>The exception for all requests; null if they succeed.</summary>
    public Exception? Failure { get; set; }

    /// <summary>Whether requests wait until they are cancelled.</summary>
    public bool BlocksRequests { get; set; }

    /// <summary>Whether linearizable queries wait until they are cancelled.</summary>
    public bool BlocksLinearizableQueries { get; set; }

    /// <summary>The total number of requests that have been blocked so far.</summary>
    public int BlockedCount => Volatile.Read(ref _blockedCount);

    /// <summary>Whether all queries are answered as for a lease that does not exist.</summary>
    public bool MissesLeases { get; set; }

    public int Waiting => Volatile.Read(ref _waiting);

    public Consistency? LastConsistency { get; private set; }

    public int Requests { get; private set; }

    public MemberId Leader { get; set; } = new(0xA1);

    public bool CanVote { get; set; } = true;

    public MemberHealthIssue Trouble { get; set; }

    public string ClientAddress { get; set; } = "127.0.0.1:2391";

    public FakeSnapshots Snapshots { get; } = new();

    /// <summary>The members. Membership changes update this list.</summary>
    public List<MemberInfo> Members { get; } =
    [
        new MemberInfo(new MemberId(0xA1), "n1", "127.0.0.1:7101", "127.0.0.1:2391"),
        new MemberInfo(new MemberId(0xB2), "n2", "127.0.0.1:7102", "127.0.0.1:2392"),
    ];

    /// <summary>Whether the node has not yet applied the command that enabled authentication.</summary>
    public bool IsLocked { get; set; }

    /// <summary>Whether the node has not yet applied some other change to users or roles.</summary>
    public bool HasOutdatedUsers { get; set; }

    public string? Starting { get; set; }

    public IReadOnlyList<MemberProblem> Problems { get; set; } = [];

    /// <summary>Lets the blocked requests go on.</summary>
    public void Release() => _released.SetResult();

    public ActorQuorum.Etcd.Examination Examine() => new();

    public long GetCapacityBytes() => 4242;

    public bool IsReplayingAuth => IsLocked || HasOutdatedUsers;

    public bool HasMissedUsers { get; set; }

    public bool HasCaughtUp => !HasMissedUsers && Starting is null;

    public ReplicaView? View { get; set; }

    public AuthState Auth => IsLocked ? AuthState.Locked : HasMissedUsers ? AuthState.Initial : _store.View.Auth;

    public WatchHub Watches => _store.Watches;

    public MemoryBudget? Memory => null;

    public string DataDirectory => "";

    public bool UsesPeerTls => false;

    public string ClusterName => "fake";

    public int KeyCount => 0;

    public Task Completion => Task.CompletedTask;

    public NodeStatus Status
    {
        get
        {
            lock (_gate)
            {
                return new NodeStatus
                {
                    ClusterId = 0xFEDC_BA98_7654_3210,
                    Self = new MemberInfo(new MemberId(0xA1), "n1", "127.0.0.1:7101", ClientAddress),
                    Members = [.. Members],
                    Role = Role.Leader,
                    Term = 7,
                    Leader = Leader,
                    LastIndex = _index + 2,
                    CommitIndex = _index + 1,
                    AppliedIndex = _index,
                    Revision = _store.View.Revision,
                    LogSizeBytes = 12_345, StateSizeBytes = 12_345,
                    CanVote = CanVote, HealthIssue = Trouble, Problems = Problems,
                };
            }
        }
    }

    /// <summary>The commands that have arrived. Unlike <see cref="BlockedCount"/>, it excludes a slow client's health checks.</summary>
    public int Proposals => Volatile.Read(ref _proposals);

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        Interlocked.Increment(ref _proposals);
        return AnswerAsync(() => Apply(command), cancellationToken);
    }

    public Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default)
    {
        LastConsistency = consistency;
        if (MissesLeases && BlocksRequests) return AnswerAsync(() => Rejection.NoSuchLease.At(0), cancellationToken);
        if (MissesLeases) return Task.FromResult(Rejection.NoSuchLease.At(0));
        var isBlocked = BlocksLinearizableQueries && consistency == Consistency.Linearizable;

        // A status reads the alarms. A client asks for one whenever a call is slow, so that would make the count depend on the machine.
        var isForStatus = consistency == Consistency.Serializable
            && Command.TryDecode(query, out var kind, out _) && kind == CommandKind.Alarm;
        return AnswerAsync(() => _store.View.Query(query), cancellationToken, isBlocked, isCounted: !isForStatus);
    }

    public ValueTask<CommandResult> ProposeInBatchAsync(
        ReadOnlyMemory<byte> command, TimeSpan? maxWait, CancellationToken cancellationToken) =>
        new(ProposeAsync(command, cancellationToken));

    public ValueTask<CommandResult> QueryInBatchAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, Requester? requester, CancellationToken cancellationToken) =>
        new(QueryAsync(query, consistency, cancellationToken));

    public virtual Task<DebugReport> InspectAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public Task<ClusterStatusPoll> PollMembersAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

    public async Task<SnapshotExport> ExportAsync(CancellationToken cancellationToken)
    {
        await AnswerAsync(() => new CommandResult(0, null, 0, default), cancellationToken);
        return Snapshots.Take();
    }

    public Task<bool> HandOverAsync(MemberId successor, TimeSpan timeout)
    {
        Leader = successor;
        return Task.FromResult(true);
    }

    public Task<IReadOnlyList<MemberInfo>> AttachAsync(
        IReadOnlyCollection<MemberContact> newcomers, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(() => Members.AddRange(newcomers.Select((newcomer, i) => CreateMember(newcomer, i) with { IsLearner = true })));

    public Task<IReadOnlyList<MemberInfo>> AttachLearnersAsync(
        IReadOnlyCollection<MemberContact> newcomers, CancellationToken cancellationToken = default) =>
        AttachAsync(newcomers, null, cancellationToken);

    public Task<IReadOnlyList<MemberInfo>> PromoteAsync(
        IReadOnlyCollection<MemberId> members, CancellationToken cancellationToken = default) =>
        ChangeAsync(() => Replace(members, member => member with { IsLearner = false }));

    public Task<IReadOnlyList<MemberInfo>> DetachAsync(
        IReadOnlyCollection<MemberId> members, CancellationToken cancellationToken = default) =>
        ChangeAsync(() => Members.RemoveAll(member => members.Contains(member.Id)));

    public Task<IReadOnlyList<MemberInfo>> UpdateAsync(
        MemberId member, MemberContact contact, CancellationToken cancellationToken = default) =>
        ChangeAsync(() => Replace([member], found => found with
        {
            PeerAddress = contact.PeerAddress.Length > 0 ? contact.PeerAddress : found.PeerAddress,
            ClientAddress = contact.ClientAddress.Length > 0 ? contact.ClientAddress : found.ClientAddress,
        }));

    private static MemberInfo CreateMember(MemberContact newcomer, int number) =>
        new(new MemberId(0xC3 + (ulong)number), newcomer.Name, newcomer.PeerAddress, newcomer.ClientAddress);

    private void Replace(IEnumerable<MemberId> members, Func<MemberInfo, MemberInfo> update)
    {
        foreach (var id in members)
            Members[Members.FindIndex(member => member.Id == id)] = update(Members.Single(member => member.Id == id));
    }

    private Task<IReadOnlyList<MemberInfo>> ChangeAsync(Action change)
    {
        if (Failure is { } failure)
        {
            throw failure;
        }

        Requests++;
        change();
        return Task.FromResult<IReadOnlyList<MemberInfo>>([.. Members]);
    }

    private async Task<CommandResult> AnswerAsync(
        Func<CommandResult> answer, CancellationToken cancellationToken, bool isBlocked = false, bool isCounted = true)
    {
        if (Failure is { } failure)
        {
            throw failure;
        }

        if (BlocksRequests || isBlocked)
        {
            Interlocked.Increment(ref _waiting);
            Interlocked.Increment(ref _blockedCount);
            try
            {
                await _released.Task.WaitAsync(cancellationToken);
            }
            finally
            {
                Interlocked.Decrement(ref _waiting);
            }
        }

        lock (_gate)
        {
            if (isCounted) Requests++;
            return answer();
        }
    }

    private CommandResult Apply(ReadOnlyMemory<byte> command)
    {
        var result = _store.Apply(++_index, command);
        _store.NotifyPublished();
        return result;
    }

    private static KeyValueStore CreateStore()
    {
        var store = new KeyValueStore();
        store.RaiseLevel(1, FeatureLevel.Previous);
        return store;
    }
}
