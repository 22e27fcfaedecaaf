using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.RoleScripting;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Replicas;

/// <summary>
/// A read-only view of a node: its identity, the status objects that its actors publish, and what follows from several of them. Any thread
/// can read it without sending a message. Each status object documents its values, and only its owner receives it.
/// </summary>
internal sealed class ReplicaView(
    MemberInfo self, LiveStorage files, WritableElectionStatus election, WritableStorageStatus storage,
    WritableMaintenanceStatus maintenance, WritableServiceStatus service, WritableLifecycleStatus lifecycle,
    RevisionCheck revisions, ProblemRegistry problems, FirstCatchUp catchUp, RecentDurations recentFlushes)
{
    private readonly bool _hasWildcard = HostAndPort.IsWildcard(self.PeerAddress) || HostAndPort.IsWildcard(self.ClientAddress);

    public event Action<RoleChange>? RoleChanged { add => election.RoleChanged += value; remove => election.RoleChanged -= value; }

    public MemberId Self => self.Id;

    public string Name => self.Name;

    public ulong ClusterId { get; } = files.ClusterId;

    /// <inheritdoc cref="LiveStorage.Incarnation"/>
    public ulong Incarnation { get; } = files.Incarnation;

    /// <inheritdoc cref="LiveStorage.RecoveredIndex"/>
    public long RecoveredIndex { get; } = files.RecoveredIndex;

    /// <inheritdoc cref="LiveStorage.LastProcessIndex"/>
    public long LastProcessIndex { get; } = files.LastProcessIndex;

    /// <inheritdoc cref="LiveStorage.IsReset"/>
    public bool WasReset { get; } = files.IsReset;

    /// <inheritdoc cref="LiveStorage.IsRebuilt"/>
    public bool WasRebuilt { get; } = files.IsRebuilt;

    /// <summary>The snapshot from which the node has started.</summary>
    public SnapshotMetadata FirstSnapshot { get; } = files.Durable.Snapshot;

    /// <inheritdoc cref="Replica.Seed"/>
    public ulong Seed { get; init; }

    /// <summary>
    /// The random first request ID, so that a late response to an earlier process matches no new request. The highest bits are zero, so
    /// that later IDs stay within the wire format's limit.
    /// </summary>
    public long FirstRequestId => (long)(Seed >> 4);

    /// <summary>Whether the node loses its data when it stops.</summary>
    public bool IsInMemory { get; init; }

    /// <summary>Null if the node has no disk.</summary>
    public ValueStore? Values { get; init; }

    /// <summary>Whether the node has caught up with a leader since its start (<see cref="FirstCatchUp"/>).</summary>
    public bool HasCaughtUp => catchUp.IsComplete;

    /// <summary>The bucket counts of the log's recent flushes.</summary>
    public IReadOnlyList<long> RecentFlushes => recentFlushes.Counts;

    public CoreStatus Core => election.Core;

    public IReadOnlyList<MemberInfo> Members => election.Members;

    public IReadOnlyList<MemberInfo> FirstMembers => election.FirstMembers;

    public IEnumerable<MemberInfo> OtherMembers => Members.Where(member => member.Id != Self);

    public IEnumerable<MemberId> Voters => Members.Where(member => !member.IsLearner).Select(member => member.Id);

    public int QuorumSize => (Voters.Count() / 2) + 1;

    public int MaxMemberCount => election.MaxMemberCount;

    public string? CommittedClientAddress => election.CommittedClientAddress;

    public bool IsDetached => election.IsDetached;

    public MembershipAnnouncement Announcement => election.Announcement;

    public ClusterLineage Lineage => Announcement.Lineage;

    public PublishedState State => storage.State;

    public DiskSpace DiskSpace => storage.DiskSpace;

    public long LogSizeBytes => storage.LogSizeBytes;

    public bool NeedsReplacementState => storage.NeedsReplacementState;

    public long ValueFilesBytes => maintenance.ValueFilesBytes;

    public long CompactedLargeDelete => maintenance.CompactedLargeDelete;

    public long UnmergeableDelete => maintenance.UnmergeableDelete;

    public long PurgedRevision => maintenance.PurgedRevision;

    public bool NeedsFullSnapshot => maintenance.NeedsFullSnapshot;

    public bool IsMaintenanceBlocked => maintenance.IsBlocked;

    public bool AreSnapshotsFailing => maintenance.AreSnapshotsFailing;

    public int SpareVoters => service.SpareVoters;

    public bool HasDivergedState => service.HasDivergedState;

    public double IndexBacklog => service.IndexBacklog;

    public bool IsStopping => lifecycle.IsStopping;

    public bool IsStartingSlowly => lifecycle.StartProgress is not null;

    /// <summary>
    /// The startup progress, if startup is the reason why the node serves no requests. Null without a leader, because that reason takes
    /// precedence.
    /// </summary>
    public string? Starting => Core.Leader.IsNone ? null : lifecycle.StartProgress;

    /// <summary>Why the node is drained (sends its clients to the other members), or null if it serves them.</summary>
    public NodeProblem? DrainReason => service.RemovalNotice ?? service.DrainNotice;

    /// <summary>Whether something keeps the node from applying new entries.</summary>
    public bool IsStale => service.RemovalNotice is not null || problems.All.Any(problem => problem.Kind.MakesStale());

    /// <summary>Whether this follower can catch up neither through the log nor through a snapshot.</summary>
    public bool CannotCatchUp => election.IsDroppingEntries || maintenance.AreSnapshotsFailing;

    /// <summary>Whether the node serves no clients, because its state differs from that of other members.</summary>
    public bool IsDivergent => revisions.IsInDoubt || service.HasDivergedState;

    /// <summary>Whether the on-disk part of the key index (<c>Index.Older</c>) has a file that cannot be read.</summary>
    public bool IsIndexCorrupt => State.View.Index.Older.CorruptFile is not null;

    /// <summary>
    /// Whether the state is corrupt or diverged, so that the node needs a snapshot even if that contains no newer entries.
    /// </summary>
    public bool IsStateUnusable => IsIndexCorrupt || storage.NeedsReplacementState;

    /// <summary>
    /// The last index that the startup replay must apply. It decreases if a leader overwrites the end of the recovered log.
    /// </summary>
    public long ReplayEnd => Math.Min(RecoveredIndex, Core.LastIndex);

    /// <summary>Whether the state contains the whole log, and there is no leader that could send more.</summary>
    public bool HasNothingToApply => Core is { Leader.IsNone: true, LastIndex: > 0 } core && State.AppliedIndex >= core.LastIndex;

    /// <summary>Whether the leader could be a new member that this node does not know yet.</summary>
    public bool MayNotKnowItsLeader => Core is { CanVote: false } or { Leader.IsNone: true };

    /// <summary>
    /// Whether the node must assume that it was removed, because its log omits it and it has no leader, it has seen the removal committed,
    /// or a peer has reported the removal. The first case arises after a restart, when the node cannot know whether the removal in its log
    /// was committed.
    /// </summary>
    public bool SeemsRemoved => (election.IsUnlisted && Core.Leader.IsNone) || IsDetached || service.IsReportedRemoved;

    public NodeStatus Status
    {
        get
        {
            // An installed snapshot is published before the core is notified, so the applied index can be ahead of the core's indexes.
            var state = State;
            var core = Core;
            return new()
            {
                ClusterId = ClusterId,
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
                Problems = problems.Published,
                SpareVoters = SpareVoters,
                Origin = lifecycle.Origin,
                FeatureLevel = state.View.Level,
            };
        }
    }

    public string NameOf(MemberId id)
    {
        foreach (var member in Members)
            if (member.Id == id)
                return member.Name;
        foreach (var member in FirstMembers)
            if (member.Id == id)
                return member.Name;
        return id.IsNone ? "nobody" : id.ToString();
    }

    /// <summary>
    /// Whether a peer's announced membership shows that this node was removed: it omits this node and is newer than this node's whole log.
    /// An older membership could predate this node's addition.
    /// </summary>
    public bool IsRemovedBy(MembershipAnnouncement? announcement) =>
        announcement?.ClusterId == ClusterId && !announcement.Members.Contains(self.Id) && !election.IsUnlisted
        && Core is { LastIndex: > 0 } core && (announcement.Term, announcement.Index).CompareTo((core.LastTerm, core.LastIndex)) > 0;

    public MemberInfo ToMemberInfo(ClusterMember member) => election.ToMemberInfo(member);

    public bool HasLateWrite(TimeSpan now) => storage.RecentWrites.HasLateWrite(now);

    public bool AreWritesSlow(TimeSpan now) => storage.RecentWrites.AreSlow(now);

    /// <summary>Converts a role change to the form that the operator's role scripts receive.</summary>
    public ScriptRole RoleAt(RoleChange change) =>
        new(change.To == Role.Leader, change.Leader.IsNone ? "" : NameOf(change.Leader), Fence.FromTerm(change.Term));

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
}
