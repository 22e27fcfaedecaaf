namespace ActorQuorum.Core.Raft.Messages;

/// <summary>
/// The storage fault that a follower reports to the leader in its heartbeat replies. The numeric values are part of the wire format.
/// </summary>
internal enum MemberHealthIssue
{
    None = 0,

    /// <summary>A write to the log has not completed for several election timeouts.</summary>
    DiskHung = 1,

    /// <summary>The log lacks entries that the member has acknowledged, because its data directory is an older copy.</summary>
    LostEntries = 2,

    /// <summary>The leader knows a newer data directory (a higher incarnation) of this member, and ignores this one.</summary>
    Superseded = 3,
}
