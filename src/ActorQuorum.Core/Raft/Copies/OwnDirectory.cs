using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft.Copies;

/// <summary>
/// Tracks whether this member runs on a <i>copy</i> of its data directory, such as files that were restored from a backup or moved to
/// another disk. <see cref="RaftCore"/> uses it to keep a copy out of all quorums.
/// </summary>
/// <remarks>
/// <para>A copy may have forgotten votes and acknowledged entries, which Raft rules out (§5.2, §5.4). If it counted, this could happen:
/// </para>
/// <list type="number">
/// <item>Leader A freezes. B and C elect B, and commit a write.</item>
/// <item>C is restored from older files, and is back in A's term.</item>
/// <item>A resumes, and commits another write at the same index with C.</item>
/// </list>
/// <para>To prevent that, each start on a copy has a random <see cref="CopyId"/>, which the member states in its replies.
/// When a leader sees a new ID, it appends an entry (<see cref="FollowerCopy"/>). The copy counts again once it has that entry, and the
/// entry was committed by a quorum without copies, or by all voters. Such a commit proves that no later leader existed when the copy
/// started. It also voids the forgotten votes, because their candidates lack the entry and can no longer win (§5.4.1).</para>
/// </remarks>
internal sealed class OwnDirectory(bool isCopy, bool isConfirmed, ulong copyId, TimeSpan listenTime)
{
    private TimeSpan? _listeningEnd;

    /// <summary>The configuration that this copy had when a node outside it showed a newer log, or null.</summary>
    private Membership? _outdatedMembership;

    /// <summary>Whether the directory is a copy, and has not caught up with a leader since the member started.</summary>
    public bool IsCopy { get; private set; } = isCopy;

    /// <summary>Whether the directory is a copy for which no operator has confirmed that it lacks nothing.</summary>
    public bool IsUnconfirmedCopy => IsCopy && !isConfirmed;

    /// <summary>The ID of this start on an unconfirmed copy, and otherwise zero.</summary>
    public ulong CopyId => IsUnconfirmedCopy ? copyId : 0;

    public void OnCaughtUp() => IsCopy = false;

    /// <summary>
    /// Returns until when a copy that is its own only voter waits before it campaigns, counted from the first call. The cluster may have
    /// grown since the copy was made, and then only a message from one of the new members can reveal that.
    /// </summary>
    public TimeSpan Listen(TimeSpan now) => _listeningEnd ??= now + listenTime;

    /// <summary>Records that the cluster has members which <paramref name="membership"/> lacks, and that they have a newer log.</summary>
    public void MarkOutdated(Membership membership) => _outdatedMembership = membership;

    public bool IsOutdated(Membership membership) => _outdatedMembership == membership;
}
