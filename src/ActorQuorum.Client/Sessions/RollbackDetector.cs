using System.Diagnostics;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Client.Sessions;

/// <summary>The highest revision that a client had seen before it sent a request or opened a stream.</summary>
internal readonly record struct RevisionFloor(ClusterStay Stay, long Revision);

/// <summary>
/// Detects that the client's cluster has lost history that the client has seen, because files or disks were restored. It then ends the
/// <see cref="ClusterStay"/>, so that watches, locks and local copies react as they do to a restored snapshot.
/// </summary>
/// <remarks>
/// Either of two facts proves a rollback:
/// 1. A revision that the leader has confirmed is lower than one that the client saw before the request. Members cannot detect this
///    themselves when whole disks were rolled back.
/// 2. The client's highest revision was skipped, which a leader does when copies of data directories have elected it.
/// Other responses only raise a suspicion, because a follower can lag and a busy cluster can be far ahead. The detector then asks the
/// cluster for both facts in one linearizable request.
/// </remarks>
internal sealed class RollbackDetector(Session session)
{
    /// <summary>A skip advances by a million revisions for each second since the previous skip, so a smaller step cannot be one.</summary>
    public const long MinSkippedRevisions = 100_000;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    private int _isChecking;

    /// <summary>Must be read before the request is sent, because a concurrent request can see a later revision.</summary>
    public RevisionFloor GetFloor()
    {
        var stay = session.Home.Stay;
        return new(stay, stay.SeenRevision);
    }

    /// <summary>Whether the revision is so far ahead that it counts as seen only after <see cref="CheckAsync"/>.</summary>
    public static bool MayFollowSkip(ClusterStay stay, long revision) =>
        !stay.HasEnded && stay.SeenRevision > 0 && revision - stay.SeenRevision >= MinSkippedRevisions;

    /// <summary>Like <see cref="OnResponse"/>, but ends the stay before it returns if the result alone proves a rollback.</summary>
    public void OnResult(RevisionFloor floor, ReadOnlyMemory<byte> command, CommandResult result)
    {
        if (result.Revision > 0 && result.Revision < floor.Revision && IsConfirmed(command, result)) session.Home.OnRolledBack(floor.Stay);
        else OnResponse(floor, result.Revision);
    }

    /// <summary>Records the revision in a response's header, which is zero in some responses. Any check runs in the background.</summary>
    public void OnResponse(RevisionFloor floor, long revision)
    {
        if (revision == 0 || floor.Stay.HasEnded) return;
        if (revision >= floor.Revision && !MayFollowSkip(floor.Stay, revision)) floor.Stay.RecordRevision(revision);
        else if (Interlocked.Exchange(ref _isChecking, 1) == 0) _ = CheckInBackgroundAsync(floor.Stay, revision);
    }

    /// <summary>Ends the stay if its highest revision is lost, and otherwise records <paramref name="revision"/> as seen.</summary>
    /// <exception cref="CallFailedException">The cluster has not responded.</exception>
    public async Task CheckAsync(ClusterStay stay, long revision, Deadline deadline, CancellationToken cancellationToken)
    {
        try
        {
            var request = new MemberListRequest { Linearizable = true, SeenRevision = stay.SeenRevision };
            var response = await session.Runner.CallAsync(
                (node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.MemberList, null, options, request),
                new(Repetition.Harmless, deadline, Supervision.Copies), cancellationToken).AnyContext();
            if (response.IsRevisionLost) session.Home.OnRolledBack(stay);
        }
        catch (CallFailedException e) when (e.Failure is CallFailure.Refused or CallFailure.WrongEndpoint || e.LacksMethod)
        {
            // A proxy that does not forward this method must not make other requests fail.
            if (e.Code == ErrorCode.TooManyRequests) throw;
        }

        stay.RecordRevision(revision);
    }

    /// <summary>
    /// Whether the leader has confirmed the result's revision. A write with an idempotency key can return an earlier result, and any
    /// member evaluates a transaction without operations by itself.
    /// </summary>
    private static bool IsConfirmed(ReadOnlyMemory<byte> command, CommandResult result)
    {
        Command.TryDecode(command, out var kind, out _);
        if (!WriteEnvelope.Open(command, out _).Key.IsEmpty) return false;
        return kind is CommandKind.Range or CommandKind.Put or CommandKind.DeleteRange
            || (kind == CommandKind.Txn && TxnResponse.Parser.ParseFrom(result.Payload.Span).Responses.Count > 0);
    }

    private async Task CheckInBackgroundAsync(ClusterStay stay, long revision)
    {
        Activity.Current = null;

        // If the check fails, the next response raises the same suspicion.
        await CheckAsync(stay, revision, Deadline.After(s_timeout), default).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        Volatile.Write(ref _isChecking, 0);
    }
}
