namespace ActorQuorum.Core.Raft.Turns;

/// <summary>Why a member that answers heartbeats cannot do its job. The numbers are sent between nodes.</summary>
internal enum MemberTrouble
{
    None = 0,

    /// <summary>A write to the log has not completed for several election timeouts.</summary>
    DiskHung = 1,

    /// <summary>The log lacks entries that the member has acknowledged, because its data directory is an older copy.</summary>
    LostEntries = 2,

    /// <summary>The leader knows a data directory of this member with a higher incarnation, and ignores this one.</summary>
    Superseded = 3,
}
