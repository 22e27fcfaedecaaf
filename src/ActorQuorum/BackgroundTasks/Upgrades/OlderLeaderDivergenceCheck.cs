using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using Google.Protobuf;

namespace ActorQuorum.BackgroundTasks.Upgrades;

/// <summary>
/// A background task that detects a follower diverging from an older leader during a rolling upgrade, because a processor (a user-defined
/// command handler) was changed together with the upgrade.
/// </summary>
/// <remarks>
/// Below feature level 11, every member runs the handlers itself, and the leader does not announce its revision.
/// <list type="number">
/// <item>After it has applied a processor command, the follower forwards a read-only transaction for the most recently changed keys to the
/// leader.</item>
/// <item>The response carries the leader's applied index, its revision, and the values.</item>
/// <item>If the revision or a value differs, the follower's state is marked as in doubt, and <c>StateRepair</c> takes over.</item>
/// </list>
/// </remarks>
internal sealed class OlderLeaderDivergenceCheck(BackgroundTaskContext context) : IBackgroundTask
{
    /// <summary>One comparison covers at most this many of the latest revisions, and at most <c>MaxBytes</c> of keys and values.</summary>
    private const int MaxRevisions = 1024;
    private const int MaxBytes = 256 << 10;

    private readonly Replica _replica = context.Replica;
    private long _checkedIndex;
    private long _queriedRevision;

    public void Tick()
    {
        // LastConditionIndex is the last applied entry whose result can differ between members: a processor command, or a conditional write
        // after one.
        if (_replica.View.LastConditionIndex <= _checkedIndex || !_replica.HasOlderLeader) return;
        var query = Command.Encode(CommandKind.Txn, CreateRecentChangesQuery(context.State.View), Caller.Process);

        // This request ID cannot collide with those of client requests, which are higher.
        var forward = new Forward(_replica.FirstRequestId, RequestKind.Command, query, _replica.Options.Limits.RequestTimeout);
        _replica.Peers.Send(_replica.View.Core.Leader, forward);
    }

    public void Handle(object message)
    {
        if (message is not FromPeer(var from, ForwardReply { Result: { } result } reply)) return;
        _checkedIndex = reply.AppliedIndex;
        _replica.Revisions.Compare(from, reply.AppliedIndex, result.Revision, isLeader: true);
        if (!result.IsSuccess || !_replica.HasOlderLeader) return;
        var responses = TxnResponse.Parser.ParseFrom(result.Payload.Span).Responses;
        if (responses.Any(response => Differs(response.ResponseRange, context.State.View))) _replica.Revisions.IsInDoubt = true;
    }

    private static bool Differs(RangeResponse response, KeyValueView view)
    {
        // Only keys that exist locally were requested, so a missing key is a difference.
        if (response.Kvs is not [var leaderKeyValue]) return true;

        // A version at or below the compaction revision may be gone here, so it cannot be compared.
        if (leaderKeyValue.ModRevision <= view.Watermark.Highest) return false;
        try
        {
            using var reads = DiskReads.Forbid(true);

            // A version that is missing here is a difference, unless a compaction may just have removed it. Otherwise compare revision and
            // value.
            return !view.Index.TryFind(leaderKeyValue.Key.Span, leaderKeyValue.ModRevision, out var own)
                ? !view.WasCompactedSince
                : own.Newest.ModRevision != leaderKeyValue.ModRevision || !own.Newest.Value.Span.SequenceEqual(leaderKeyValue.Value.Span);
        }
        catch (ValueUnavailableException)
        {
            return false;
        }
    }

    private TxnRequest CreateRecentChangesQuery(KeyValueView view)
    {
        var query = new TxnRequest();
        var after = Math.Max(_queriedRevision, Math.Max(view.Revision - MaxRevisions, view.Watermark.Highest));
        _queriedRevision = view.Revision;
        var remainingBytes = MaxBytes;
        try
        {
            using var reads = DiskReads.Forbid(true);
            foreach (var change in view.Index.AllLayers.Changes(after + 1, KeyRange.All).Take(MaxRevisions))
            {
                if (!view.Index.TryFind(change.Key, out var found) || found.Newest.ModRevision != change.Revision) continue;
                var sizeBytes = (2 * change.Key.Length) + found.Newest.ValueLength;
                if (sizeBytes > remainingBytes) continue;
                remainingBytes -= sizeBytes;
                var range = new RangeRequest { Key = ByteString.CopyFrom(change.Key), Revision = view.Revision };
                query.Success.Add(new RequestOp { RequestRange = range });
                if (query.Success.Count == TxnFields.OperationLimit) break;
            }
        }
        catch (ValueUnavailableException)
        {
            // Leave out the keys that would need a disk read, because an actor must not wait for the disk. The revision is still compared.
        }

        return query;
    }
}
