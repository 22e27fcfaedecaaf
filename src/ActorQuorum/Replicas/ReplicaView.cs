using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.RoleScripting;
using ActorQuorum.StateMachine.Views;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Replicas;

/// <summary>
/// The state that a node's actors publish for each other and for threads outside the actor system: the Raft status, the applied state, the
/// members, disk conditions and problems. Each value has one writer, and any thread can read it without sending a message.
/// <see cref="Status"/> assembles the public <see cref="NodeStatus"/> from it.
/// </summary>
internal sealed class ReplicaView(
    ulong clusterId, MemberInfo self, IReadOnlyList<MemberInfo> firstMembers, PublishedState initialState, ILogger? logger = null)
{
    private readonly AdvertisedAddresses _addresses = new(self, firstMembers);
    private readonly bool _hasWildcard = HostAndPort.IsWildcard(self.PeerAddress) || HostAndPort.IsWildcard(self.ClientAddress);
    private volatile IReadOnlyList<MemberInfo>? _members;
    private volatile bool _isDetached;

    /// <summary>Whether the latest configuration in the log, committed or not, omits this node.</summary>
    private volatile bool _isUnlisted;
    private volatile bool _isStopping;
    private volatile int _maxMemberCount;
    private bool _wasMember;
    private ClusterLineage? _recordedLineage;
    private volatile CoreStatus _core = CoreStatus.Initial;
    private volatile PublishedState _state = initialState;
    private volatile DiskSpace _diskSpace;
    private readonly Lock _notificationLock = new();
    private bool _areNotificationsSuppressed;

    /// <summary>Raised by the ElectionActor when the role, term or leader changes.</summary>
    public event Action<RoleChange>? RoleChanged;

    /// <summary>Raised by the ElectionActor when the members change or become known.</summary>
    public event Action? MembersChanged;

    public ulong ClusterId => clusterId;

    public MemberId Self => self.Id;

    /// <summary>This node's client address in the last committed configuration, or null if the log has none.</summary>
    public string? CommittedClientAddress { get; private set; }

    public IReadOnlyList<MemberInfo> Members => _members ?? FirstMembers;

    /// <summary>
    /// Sets the latest configuration found in the data directory at startup, which takes precedence over the node's settings.
    /// </summary>
    public Membership StoredMembers
    {
        init
        {
            _members = value.Find(self.Id) is null ? null : ToMemberInfos(value);
            _isUnlisted = OmitsSelf(value);
            _recordedLineage = value.Lineage;
            Announce(Announcement);
        }
    }

    /// <summary>
    /// The most members that this node has known at once, including those of uncommitted configurations. If it is one, there can be no
    /// former leader whose leader-only work is still running.
    /// </summary>
    public int MaxMemberCount => Math.Max(_maxMemberCount, Members.Count);

    /// <summary>The state of the Raft core after the ElectionActor's last mailbox batch.</summary>
    public CoreStatus Core
    {
        get => _core;
        set
        {
            var isNews = value.Leader.IsNone != _core.Leader.IsNone || value.BootstrapId != _core.BootstrapId;
            _core = value;
            if (isNews) Announce(Announcement);
            OnPublished();
        }
    }

    /// <summary>The state machine. The StorageActor publishes it before it reports a result or wakes a watch.</summary>
    public PublishedState State
    {
        get => _state;
        set
        {
            _state = value;
            OnPublished();
        }
    }

    public FirstCatchUp CatchUp { get; init; } = new(recoveredIndex: 0);

    /// <summary>Null in the simulator, whose servers have no addresses.</summary>
    public RemoteAccessMonitor? RemoteAccess { get; set; }

    public DiskSpace DiskSpace
    {
        get => _diskSpace;
        set => _diskSpace = value;
    }

    public bool IsStopping
    {
        get => _isStopping;
        set => _isStopping = value;
    }

    public ProblemRegistry Problems { get; } = new(self, logger);

    /// <summary>
    /// The problem because of which the node is drained (sends its clients to the other members), or null if it serves them.
    /// </summary>
    public NodeProblem? DrainReason => Problems.Find(ProblemKind.Removed) ?? Problems.Find(ProblemKind.Withdrawn);

    /// <summary>Whether a problem keeps the node from applying new entries.</summary>
    public bool IsStale => Problems.All.Any(problem => problem.Kind == ProblemKind.Removed || problem.Kind.MakesStale());

    /// <summary>How many more voters may fail, as the NodeActor last counted them.</summary>
    public int SpareVoters { get; set; }

    /// <summary>Tracks whether recent writes to the log were slow.</summary>
    public SlowWriteDetector RecentWrites { get; } = new();

    /// <summary>Whether the state contains the whole log, and there is no leader that could send more.</summary>
    public bool HasNothingToApply => Core is { Leader.IsNone: true, LastIndex: > 0 } core && State.AppliedIndex >= core.LastIndex;

    /// <summary>
    /// The startup progress, if startup is the reason why the node serves no requests. Null without a leader, because that reason takes
    /// precedence.
    /// </summary>
    public string? Starting => Core.Leader.IsNone ? null : Problems.Find(ProblemKind.Starting)?.Description;

    /// <summary>A histogram of the recent flushes of the log.</summary>
    public RecentDurations RecentFlushes { get; } = new();

    /// <summary>The node object, for <see cref="NodeStatus.Origin"/>.</summary>
    public object? Origin { get; set; }

    public long LogSizeBytes { get; set; }

    /// <summary>Null if the node has no disk.</summary>
    public ValueStore? Values { get; init; }

    /// <summary>The size of the value files, as the MaintenanceActor last measured it.</summary>
    public long ValueFilesBytes { get; set; }

    /// <summary>
    /// The revision to which the store is compacted, if that very revision deleted many keys, and otherwise zero. Their space is freed only
    /// by compacting a later revision, which the leader does when space is short. The MaintenanceActor sets it.
    /// </summary>
    public long CompactedLargeDelete { get; set; }

    /// <summary>
    /// Like <see cref="CompactedLargeDelete"/>, for a range delete whose tombstones do not fit on the disk. The leader then compacts a
    /// later revision even if the store is not at its limit.
    /// </summary>
    public long UnmergeableDelete { get; set; }

    /// <summary>Journal data that was deleted before this revision has been purged from the files. The MaintenanceActor sets it.</summary>
    public long PurgedRevision { get; set; }

    /// <summary>Whether the key index is corrupt, and only a full snapshot can repair it.</summary>
    public bool NeedsFullSnapshot { get; set; }

    /// <summary>Whether a corruption check has found that this node's state differs from the majority's. The NodeActor sets it.</summary>
    public bool HasDivergedState { get; set; }

    /// <summary>Whether the StorageActor is waiting for the snapshot that replaces a diverged state.</summary>
    public bool NeedsReplacementState { get; set; }

    /// <summary>How far the background maintenance of the key index is behind. Each unit halves the allowed write rate.</summary>
    public double IndexBacklog { get; set; }

    public NodeStatus Status
    {
        get
        {
            // An installed snapshot is published before the core is notified, so the applied index can be ahead of the core's indexes.
            var (state, core) = (State, Core);
            return new()
            {
                ClusterId = clusterId,
                Self = GetSelf(Members),
                Members = Members,
                Role = core.Role,
                Term = core.Term,
                Leader = core.Leader,
                LastIndex = Math.Max(core.LastIndex, state.AppliedIndex),
                CommitIndex = Math.Max(core.CommitIndex, state.AppliedIndex),
                AppliedIndex = state.AppliedIndex,
                Revision = state.View.Revision,
                LogSizeBytes = LogSizeBytes,
                StateSizeBytes = state.SizeBytes,
                StateQuotaBytes = state.QuotaBytes,
                StoreSizeBytes = state.StoreBytes,
                DiskQuotaBytes = state.DiskQuotaBytes == long.MaxValue ? null : state.DiskQuotaBytes,
                ValueFilesSizeBytes = ValueFilesBytes,
                CanVote = core.CanVote && core.HealthIssue is not (MemberHealthIssue.LostEntries or MemberHealthIssue.Superseded),
                HealthIssue = core.HealthIssue,
                Problems = Problems.Published,
                SpareVoters = SpareVoters,
                Origin = Origin,
                FeatureLevel = state.View.Level,
            };
        }
    }

    public string NameOf(MemberId id)
    {
        foreach (var member in Members)
            if (member.Id == id)
                return member.Name;
        foreach (var member in firstMembers)
            if (member.Id == id)
                return member.Name;
        return id.IsNone ? "nobody" : id.ToString();
    }

    /// <summary>The members from the node's settings, or those that it found when it joined.</summary>
    public IReadOnlyList<MemberInfo> FirstMembers => field ??= [.. firstMembers.Select(_addresses.Of)];

    /// <summary>Whether the leader could be a new member that this node does not know yet.</summary>
    public bool MayNotKnowItsLeader => Core is { CanVote: false } or { Leader.IsNone: true };

    /// <summary>Whether this node was removed: a committed configuration contained it, and a later one does not.</summary>
    public bool IsDetached => _isDetached;

    /// <summary>
    /// Whether the node must assume that it was removed, because its log omits it and it has no leader, it has seen the removal committed,
    /// or a peer has reported the removal. The first case arises after a restart, when the node cannot know whether the removal in its log
    /// was committed.
    /// </summary>
    public bool SeemsRemoved => (_isUnlisted && Core.Leader.IsNone) || _isDetached || IsReportedRemoved;

    /// <summary>Whether a peer has reported this node's removal, and no leader has contacted the node since.</summary>
    public bool IsReportedRemoved { get; set; }

    /// <summary>
    /// The announcement for incoming connections. Until this process has seen a configuration committed, it lists the first members
    /// at index zero, from which no member concludes its removal.
    /// </summary>
    public MembershipAnnouncement Announcement { get; private set; } =
        new(clusterId, Term: 0, Index: 0, [.. firstMembers.Select(member => member.Id)]);

    public ClusterLineage Lineage => Announcement.Lineage;

    /// <summary>Whether the node loses its data when it stops.</summary>
    public bool IsInMemory { get; init; }

    /// <summary>
    /// Whether a peer's announced membership shows that this node was removed: it omits this node and is newer than this node's whole log.
    /// An older membership could predate this node's addition.
    /// </summary>
    public bool IsRemovedBy(MembershipAnnouncement? announcement) =>
        announcement?.ClusterId == clusterId && !announcement.Members.Contains(self.Id) && !_isUnlisted
        && Core is { LastIndex: > 0 } core && (announcement.Term, announcement.Index).CompareTo((core.LastTerm, core.LastIndex)) > 0;

    /// <summary>Records the configuration in use. <see cref="Members"/> changes only once a configuration is committed.</summary>
    public void ApplyConfiguration(ConfigurationInUse configuration)
    {
        _maxMemberCount = Math.Max(_maxMemberCount, configuration.Latest.Members.Length);
        _isUnlisted = OmitsSelf(configuration.Latest);
        if (configuration.Latest.Lineage?.Cluster.Id == clusterId) _recordedLineage = configuration.Latest.Lineage;
        if (!configuration.IsCommitted || configuration.Latest.Members.IsEmpty) return;
        _members = ToMemberInfos(configuration.Latest);
        Announce(new(clusterId, Core.LastTerm, Core.LastIndex, [.. configuration.Latest.Members.Select(member => member.Id)]));
        CommittedClientAddress = configuration.Latest.Find(self.Id)?.Contact.ClientAddress;

        // A joining node may replay a configuration from before it was added, so a missing entry means removal only if the node was listed
        // earlier, or can already vote.
        _isDetached = configuration.Latest.Find(self.Id) is null && (_wasMember || Core.CanVote);
        _wasMember |= configuration.Latest.Find(self.Id) is not null;
        MembersChanged?.Invoke();
    }

    /// <inheritdoc cref="AdvertisedAddresses.Of(ClusterMember)"/>
    public MemberInfo ToMemberInfo(ClusterMember member) => _addresses.Of(member);

    private void Announce(MembershipAnnouncement membership) => Announcement = membership with
    {
        Lineage = ClusterLineage.Of(new(clusterId, _core.BootstrapId), _recordedLineage), HasLeader = !_core.Leader.IsNone,
    };

    private void OnPublished()
    {
        CatchUp.Update(_core, _state);
        RemoteAccess?.Update(this);
    }

    private bool OmitsSelf(Membership membership) => !membership.Members.IsEmpty && membership.Find(self.Id) is null;

    private MemberInfo[] ToMemberInfos(Membership membership) =>
        [.. membership.Members.Select(ToMemberInfo).OrderBy(member => member.Name, StringComparer.Ordinal)];

    /// <summary>
    /// Returns this node's entry with its configured addresses or, if one of those is a wildcard, with the addresses that others dial.
    /// </summary>
    private MemberInfo GetSelf(IReadOnlyList<MemberInfo> members)
    {
        foreach (var member in members)
            if (member.Id == self.Id)
                return _hasWildcard ? member with { Name = self.Name } : self with { IsLearner = member.IsLearner };
        return _hasWildcard ? FirstMembers.First(member => member.Id == self.Id) : self;
    }

    /// <summary>Converts a role change to the form that the operator's role scripts receive.</summary>
    public ScriptRole RoleAt(RoleChange change) =>
        new(change.To == Role.Leader, change.Leader.IsNone ? "" : NameOf(change.Leader), Fence.FromTerm(change.Term));

    /// <summary>Notifies the listeners, unless <see cref="SuppressNotifications"/> was called.</summary>
    public void NotifyRoleChanged(RoleChange change)
    {
        lock (_notificationLock)
        {
            if (!_areNotificationsSuppressed) RoleChanged?.Invoke(change);
        }
    }

    /// <summary>Suppresses role notifications from now on, so that listeners do not act on an election won during shutdown.</summary>
    public void SuppressNotifications()
    {
        lock (_notificationLock) _areNotificationsSuppressed = true;
    }
}
