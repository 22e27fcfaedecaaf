using System.Diagnostics;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Client.Sessions;

/// <summary>The highest revision that a client had seen before it sent a request or opened a stream.</summary>
internal readonly record struct RevisionFloor(ClusterEpoch Epoch, long Revision);

/// <summary>
/// Detects that the client's cluster has lost history that the client has seen, because its files or disks were restored. It then ends the
/// current <see cref="ClusterEpoch"/> (the period in which the client follows one history of one cluster), so that watches, locks and local
/// copies react as they do to a restore from backup.
/// </summary>
/// <remarks>
/// Either of two facts proves a rollback:
/// <list type="number">
/// <item>The leader has confirmed a revision that is lower than one the client saw before the request. Members cannot detect this
/// themselves when whole disks were rolled back.</item>
/// <item>The cluster has skipped over the client's highest revision. When members notice that they started from copies of their data
/// directories, their leader jumps far ahead, so that revisions are not reused. For example, if it jumps from 90 to 1,000,090, a client
/// that saw revision 100 has seen writes that are lost.</item>
/// </list>
/// Other responses only raise a suspicion, because a follower can lag and a busy cluster can be far ahead. The detector then checks both
/// facts with one linearizable request.
/// </remarks>
internal sealed class RollbackDetector(Session session)
{
    /// <summary>
    /// The smallest step between revisions that may be a deliberate jump. A leader jumps by this many revisions for each second since its
    /// previous jump.
    /// </summary>
    public const long MinSkippedRevisions = 100_000;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    private int _isChecking;

    /// <summary>
    /// Returns the highest revision seen so far. Call it before sending a request, because a concurrent request can see a later revision.
    /// </summary>
    public RevisionFloor GetFloor()
    {
        var epoch = session.Home.Epoch;
        return new(epoch, epoch.SeenRevision);
    }

    /// <summary>
    /// Whether the revision is so far ahead that the leader may have skipped revisions. It then counts as seen only after
    /// <see cref="CheckAsync"/>.
    /// </summary>
    public static bool MayFollowSkip(ClusterEpoch epoch, long revision) =>
        !epoch.HasEnded && epoch.SeenRevision > 0 && revision - epoch.SeenRevision >= MinSkippedRevisions;

    /// <summary>Like <see cref="OnResponse"/>, but reports the rollback before it returns if the result alone proves one.</summary>
    public void OnResult(RevisionFloor floor, StoreRequest request, CommandResult result)
    {
        if (result.Revision > 0 && result.Revision < floor.Revision && IsConfirmed(request, result)) session.Home.OnRolledBack(floor.Epoch);
        else OnResponse(floor, result.Revision);
    }

    /// <summary>Records the revision in a response's header, which is zero in some responses. Any check runs in the background.</summary>
    public void OnResponse(RevisionFloor floor, long revision)
    {
        if (revision == 0 || floor.Epoch.HasEnded) return;
        if (revision >= floor.Revision && !MayFollowSkip(floor.Epoch, revision)) floor.Epoch.RecordRevision(revision);
        else if (Interlocked.Exchange(ref _isChecking, 1) == 0) _ = CheckInBackgroundAsync(floor.Epoch, revision);
    }

    /// <summary>
    /// Asks the cluster whether the highest seen revision is lost. If so, it reports a rollback, and otherwise it records
    /// <paramref name="revision"/> as seen.
    /// </summary>
    /// <exception cref="CallFailedException">The cluster has not responded.</exception>
    public async Task CheckAsync(ClusterEpoch epoch, long revision, Deadline deadline, CancellationToken cancellationToken)
    {
        try
        {
            var request = new MemberListRequest { Linearizable = true, SeenRevision = epoch.SeenRevision };
            var response = await session.Runner.CallAsync(
                (node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.MemberList, null, options, request),
                new(RetryMode.Idempotent, deadline, Supervision.Hedges), cancellationToken).AnyContext();
            if (response.IsRevisionLost) session.Home.OnRolledBack(epoch);
        }
        catch (CallFailedException e) when (e.IsRejection || e.LacksMethod)
        {
            // Treat a rejected check as passed, so that a proxy that does not forward this method cannot fail other requests. Overload is
            // the exception, because a later check can succeed.
            if (e.Code == ErrorCode.TooManyRequests) throw;
        }

        epoch.RecordRevision(revision);
    }

    /// <summary>
    /// Whether the result's revision is known to be the cluster's current one. That holds for reads, puts, deletes and transactions, with
    /// two exceptions. A write with an idempotency key can return the stored result of an earlier request, and a transaction without
    /// operations is evaluated by a member that may lag.
    /// </summary>
    private static bool IsConfirmed(StoreRequest request, CommandResult result)
    {
        if (request.IdempotencyKey is not null) return false;
        return request.Kind is CommandKind.Range or CommandKind.Put or CommandKind.DeleteRange
            || (request.Kind == CommandKind.Txn && TxnResponse.Parser.ParseFrom(result.Payload.Span).Responses.Count > 0);
    }

    private async Task CheckInBackgroundAsync(ClusterEpoch epoch, long revision)
    {
        Activity.Current = null;

        // If the check fails, the next response raises the same suspicion.
        await CheckAsync(epoch, revision, Deadline.After(s_timeout), default).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        Volatile.Write(ref _isChecking, 0);
    }
}
