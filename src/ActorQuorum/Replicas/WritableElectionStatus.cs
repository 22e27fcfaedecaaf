using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Replicas;

/// <summary>
/// The state that the ElectionActor publishes: the status of the Raft core, and the members. Others read it through the
/// <see cref="ReplicaView"/>.
/// </summary>
internal sealed class WritableElectionStatus
{
    private readonly ulong _clusterId;
    private readonly MemberId _self;
    private readonly AdvertisedAddresses _addresses;
    private readonly Lock _notificationLock = new();
    private volatile CoreStatus _core = CoreStatus.Initial;
    private volatile IReadOnlyList<MemberInfo>? _members;
    private volatile bool _isDetached;
    private volatile bool _isUnlisted;
    private volatile int _maxMemberCount;
    private bool _wasMember;
    private bool _areNotificationsSuppressed;
    private ClusterLineage? _recordedLineage;

    /// <param name="clusterId">The ID of the node's cluster.</param>
    /// <param name="identity">The node, and the members from its settings or from its join.</param>
    /// <param name="stored">The latest configuration in the data directory, which takes precedence over those members.</param>
    public WritableElectionStatus(ulong clusterId, ClusterIdentity identity, Membership stored)
    {
        _clusterId = clusterId;
        _self = identity.Self.Id;
        _addresses = new(identity.Self, identity.Members);
        _members = stored.Find(_self) is null ? null : ToMemberInfos(stored);
        _isUnlisted = OmitsSelf(stored);
        _recordedLineage = stored.Lineage;
        FirstMembers = [.. identity.Members.Select(_addresses.Of)];
        Announcement = AddLineage(new(clusterId, Term: 0, Index: 0, [.. identity.Members.Select(member => member.Id)]));
    }

    public event Action? CorePublished;

    /// <summary>Raised when the role, term or leader changes.</summary>
    public event Action<RoleChange>? RoleChanged;

    /// <summary>Raised when the members change or become known.</summary>
    public event Action? MembersChanged;

    /// <summary>The state of the Raft core after the last mailbox batch.</summary>
    public CoreStatus Core
    {
        get => _core;
        set
        {
            var isNews = value.Leader.IsNone != _core.Leader.IsNone || value.BootstrapId != _core.BootstrapId;
            _core = value;
            if (isNews) Announcement = AddLineage(Announcement);
            CorePublished?.Invoke();
        }
    }

    /// <summary>The members from the node's settings, or those that it found when it joined.</summary>
    public IReadOnlyList<MemberInfo> FirstMembers { get; }

    public IReadOnlyList<MemberInfo> Members => _members ?? FirstMembers;

    /// <summary>
    /// The most members that this node has known at once, including those of uncommitted configurations. If it is one, there can be no
    /// former leader whose leader-only work is still running.
    /// </summary>
    public int MaxMemberCount => Math.Max(_maxMemberCount, Members.Count);

    /// <summary>This node's client address in the last committed configuration, or null if the log has none.</summary>
    public string? CommittedClientAddress { get; private set; }

    /// <summary>Whether this node was removed: a committed configuration contained it, and a later one does not.</summary>
    public bool IsDetached => _isDetached;

    /// <summary>Whether the latest configuration in the log, committed or not, omits this node.</summary>
    public bool IsUnlisted => _isUnlisted;

    /// <summary>
    /// The announcement for incoming connections. Until this process has seen a configuration committed, it lists the first members
    /// at index zero, from which no member concludes its removal.
    /// </summary>
    public MembershipAnnouncement Announcement { get; private set; }

    /// <summary>Whether this follower is falling behind, because it drops entries for which its disk has no space.</summary>
    public bool IsDroppingEntries { get; set; }

    /// <summary>Records the configuration in use. <see cref="Members"/> changes only once a configuration is committed.</summary>
    public void ApplyConfiguration(ConfigurationInUse configuration)
    {
        var latest = configuration.Latest;
        _maxMemberCount = Math.Max(_maxMemberCount, latest.Members.Length);
        _isUnlisted = OmitsSelf(latest);
        if (latest.Lineage?.Cluster.Id == _clusterId) _recordedLineage = latest.Lineage;
        if (!configuration.IsCommitted || latest.Members.IsEmpty) return;
        _members = ToMemberInfos(latest);
        Announcement = AddLineage(new(_clusterId, Core.LastTerm, Core.LastIndex, [.. latest.Members.Select(member => member.Id)]));
        var self = latest.Find(_self);
        CommittedClientAddress = self?.Contact.ClientAddress;

        // A joining node may replay a configuration from before it was added, so a missing entry means removal only if the node was listed
        // earlier, or can already vote.
        _isDetached = self is null && (_wasMember || Core.CanVote);
        _wasMember |= self is not null;
        MembersChanged?.Invoke();
    }

    /// <inheritdoc cref="AdvertisedAddresses.Of(ClusterMember)"/>
    public MemberInfo ToMemberInfo(ClusterMember member) => _addresses.Of(member);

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

    private MembershipAnnouncement AddLineage(MembershipAnnouncement membership) => membership with
    {
        Lineage = ClusterLineage.Of(new(_clusterId, _core.BootstrapId), _recordedLineage), HasLeader = !_core.Leader.IsNone,
    };

    private bool OmitsSelf(Membership membership) => !membership.Members.IsEmpty && membership.Find(_self) is null;

    private MemberInfo[] ToMemberInfos(Membership membership) =>
        [.. membership.Members.Select(ToMemberInfo).OrderBy(member => member.Name, StringComparer.Ordinal)];
}
