using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Etcd;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Clients;

/// <summary>
/// Simulator invariant for exactly-once writes (Raft dissertation §6.3). A client identifies each write by its session and a sequence
/// number. If a retry puts the same write into the log again, the duplicate must change nothing, and must return either the original result
/// or a session-expired error.
/// </summary>
internal sealed class AppliedOnce(CommittedIsDurable committed, CoverageCounts coverage) : ClusterInvariant
{
    private readonly HashSet<(long Session, long Number)> _committed = [];
    private readonly Dictionary<(long Session, long Number), (long Index, CommandResult Result)> _applied = [];
    private int _readCount;

    /// <summary>
    /// Whether the committed log contains a write with the same session and sequence number as <paramref name="command"/>.
    /// </summary>
    public bool IsCommitted(ReadOnlyMemory<byte> command)
    {
        for (; _readCount < committed.Entries.Count; _readCount++)
            if (committed.Entries[_readCount].Entry is { Kind: EntryKind.Command } entry && GetId(entry.Payload) is { } writeId)
                _committed.Add(writeId);
        return GetId(command) is { } id && _committed.Contains(id);
    }

    /// <summary>Called for each committed command, in log order, with its effect on a store that replays the log.</summary>
    public void Applied(Entry entry, CommandResult result, bool hasChanged)
    {
        if (GetId(entry.Payload) is not { } id) return;
        var isExpired = result.Error == EtcdErrors.SessionExpired;
        if (!_applied.TryGetValue(id, out var first))
        {
            if (!isExpired) _applied.Add(id, (entry.Index, result));
            return;
        }

        coverage.DuplicateWrites++;
        var isSame = result.Revision == first.Result.Revision && result.Payload.Span.SequenceEqual(first.Result.Payload.Span);
        Require(!hasChanged && (isSame || isExpired), $"the write at {first.Index} is applied again at {entry.Index}");
    }

    private static (long, long)? GetId(ReadOnlyMemory<byte> command) =>
        WriteEnvelope.Open(command, out _).Number is { } write ? (write.Session, write.Number) : null;
}
