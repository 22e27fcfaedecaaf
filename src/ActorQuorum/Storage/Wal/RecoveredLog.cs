using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.Durability.Wal;

/// <summary>The content that <see cref="LogRecovery"/> found in the write-ahead log at startup. All of it is durable.</summary>
/// <param name="Groups">Every Raft group that has records.</param>
/// <param name="Notes">Messages for the operator, as complete sentences.</param>
internal sealed record RecoveredLog(IReadOnlyDictionary<int, RecoveredGroup> Groups, IReadOnlyList<string> Notes);

/// <summary>The recovered log and state of one group.</summary>
/// <param name="State">The last recorded Raft hard state.</param>
/// <param name="Entries">All entries after <paramref name="Base"/>, without gaps.</param>
/// <param name="Base">The last entry that was replaced by a snapshot, or (0, 0) if the log has never been compacted.</param>
internal sealed record RecoveredGroup(HardState State, IReadOnlyList<Entry> Entries, LogPosition Base = default)
{
    public long LastIndex => Base.Index + Entries.Count;

    /// <summary>
    /// The highest index of an entry that <see cref="WriteAheadLogOptions.IsNotable"/> selected for inspection at startup, even if it was
    /// truncated later.
    /// </summary>
    public long LastNotableIndex { get; init; }
}
