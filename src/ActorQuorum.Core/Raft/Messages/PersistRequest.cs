using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.Core.Raft.Messages;

/// <summary>A batch of changes to the persistent state, and the messages that must wait until those changes are durable.</summary>
/// <param name="Group">The Raft group.</param>
/// <param name="State">The new term, vote and identity; null if unchanged.</param>
/// <param name="TruncateFrom">The first index to remove before <paramref name="Entries"/> are appended, or zero to remove nothing.</param>
/// <param name="Entries">Entries to append.</param>
/// <param name="LastIndex">The last index of the log after this change.</param>
/// <param name="Generation">The log generation. Every truncation increments it, so that stale acknowledgements can be ignored.</param>
/// <param name="Sequence">The sequence number of this request, echoed in the acknowledgement.</param>
/// <param name="OnceDurable">Messages to send after this change is durable.</param>
internal sealed record PersistRequest(
    int Group, HardState? State, long TruncateFrom, ImmutableArray<Entry> Entries,
    long LastIndex, long Generation, long Sequence, ImmutableArray<RaftMessage> OnceDurable)
{
    /// <summary>The new start of the log; null if unchanged. It is applied before <see cref="TruncateFrom"/>.</summary>
    public LogBase? Base { get; init; }
}
