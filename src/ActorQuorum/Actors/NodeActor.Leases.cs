using System.Collections.Immutable;
using ActorQuorum.Actors.Requests;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft;
using ActorQuorum.Features;
using ActorQuorum.Files;
using ActorQuorum.KeyValues.Leases;
using ActorQuorum.KeyValues.Requests;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <content>
/// Leases. The leader expires them and answers keep-alives. docs/state-machine.md explains why a lease never expires early.
/// </content>
internal sealed partial class NodeActor
{
    private const int LeasesPerExpiry = 100;

    /// <summary>The maximum number of expiry commands per tick. This allows ten times etcd's rate of lease expirations.</summary>
    private const int ExpiriesPerTick = 10;

    private readonly LeaseClock _leases = new();
    private readonly LeaseTimeRecorder _recorder = new();
    private readonly LeaderCommand _leaseTimes = new(long.MinValue + 3);

    /// <summary>
    /// Expiry commands that were proposed but are not in the log yet. Their ids are negative so as not to collide with request ids.
    /// </summary>
    private readonly Dictionary<long, ImmutableArray<long>> _expiries = [];
    private long _lastExpiry;

    /// <summary>Whether this node has restarted the timers of all leases since its last election.</summary>
    private bool _areLeasesStarted;

    private bool IsLeading => view.Core.Role == Role.Leader;

    private bool KeepsLeases => IsLeading && _areLeasesStarted;

    private void OnLeasesChanged(LeaseChanges changes)
    {
        _leases.Apply(changes, context.Now);
        _recorder.Apply(changes);
        tally.Leases = _leases.Count;

        // A keep-alive may be waiting to learn whether its lease has expired, or for its recorded time to be erased.
        if (IsLeading) RouteWaiting();
    }

    /// <summary>Starts the timers once all earlier entries are applied, because one of them may erase a recorded time.</summary>
    private void StartLeases()
    {
        if (!IsLeading || KeepsLeases || !_leaseTimes.IsReady(view.Core.AppliedIndex)) return;
        _areLeasesStarted = true;
        _expiries.Clear();
        _leases.Restart(context.Now);
        _recorder.Restart(context.Now);
        RouteWaiting();
    }

    private void RecordLeaseTimes()
    {
        if (!KeepsLeases || Levels.Level < FeatureLevel.LeaseTimes || !_leaseTimes.IsReady(view.Core.AppliedIndex)) return;
        var mayRecord = _leases.Count > 0 && view.DiskSpace == DiskSpace.Enough && !HasSpaceAlarm;
        if (_recorder.TakeCommand(_leases, context.Now, mayRecord) is { } command)
            context.Election.Tell(_leaseTimes.Send(command, view.Core.Term));
    }

    private void OnLeaseTimesRefused(Refused refused)
    {
        _leaseTimes.Refused(refused);
        if (refused.RequestId == _leaseTimes.Id) _recorder.Refused(_leases);
    }

    private void NoteRevoke(ReadOnlyMemory<byte> command)
    {
        if (command.Span is [_, (byte)CommandKind.LeaseRevoke, ..] && Command.TryDecode(command, out _, out var message)
            && LeaseFields.Read(message, out var fields) is null)
        {
            _leases.ExpectRevoke(fields.Id);
        }
    }

    private void ExpireLeases()
    {
        if (!KeepsLeases) return;
        for (var i = 0; i < ExpiriesPerTick; i++)
        {
            var expired = _leases.TakeExpired(context.Now, LeasesPerExpiry);
            if (expired.IsEmpty) continue;
            _expiries.Add(--_lastExpiry, expired);

            // The expiry is valid only in this term. If this node loses leadership and regains it, another leader may have renewed
            // these leases in between.
            context.Election.Tell(new Propose(_lastExpiry, LeaseRequests.Expire(expired.AsSpan())) { OnlyInTerm = view.Core.Term });
        }
    }

    private void OnExpiryLogged(Accepted accepted)
    {
        if (_expiries.Count > 0 && _expiries.Remove(accepted.RequestId, out var leases)) tally.LeasesExpired += leases.Length;
    }

    private void OnExpiryRefused(Refused refused)
    {
        if (_expiries.Remove(refused.RequestId, out var leases)) _leases.CancelExpiry(leases);
    }

    /// <summary>
    /// Applies a keep-alive before leadership is confirmed, so that the lease does not expire during the confirmation.
    /// </summary>
    /// <returns>False if the request must first wait for an entry of the log.</returns>
    private bool PrepareLease(Request request)
    {
        if (!KeepsLeases
            || (ReadLeaseRequest(request, out var kind) is { } id
                && RenewOrFindLease(kind, id, out _, out _) is LeaseState.Expiring or LeaseState.Recorded))
        {
            _pending.Defer(request);
            return false;
        }

        return true;
    }

    /// <summary>
    /// Answers a lease request. By now, a majority has confirmed leadership since the request arrived, and this node has applied
    /// all entries that earlier leaders may have committed.
    /// </summary>
    private void AnswerLease(Request request)
    {
        if (!KeepsLeases)
        {
            Requeue(request);
            return;
        }

        CommandResult result;
        if (ReadLeaseRequest(request, out var kind) is not { } id)
        {
            result = Refusal.UnknownCommand.At(view.Revision);
        }
        else
        {
            switch (RenewOrFindLease(kind, id, out var ttlSeconds, out var grantedTtlSeconds))
            {
                case LeaseState.Expiring or LeaseState.Recorded: _pending.Defer(request); return;
                case LeaseState.Unknown: result = Refusal.NoSuchLease.At(view.Revision); break;
                default: result = new(0, null, view.Revision, LeaseAnswers.Encode(id, ttlSeconds, grantedTtlSeconds)); break;
            }
        }

        if (kind == CommandKind.LeaseKeepAlive) tally.KeepAlives++;
        if (_pending.Remove(request)) request.ReplyTo.Answer(result);
    }

    private static long? ReadLeaseRequest(Request request, out CommandKind kind) =>
        Command.TryDecode(request.Payload, out kind, out var message) && Command.IsForLeader(request.Payload)
        && LeaseFields.Read(message, out var fields) is null
            ? fields.Id
            : null;

    private LeaseState RenewOrFindLease(CommandKind kind, long id, out long ttlSeconds, out long grantedTtlSeconds)
    {
        grantedTtlSeconds = 0;
        if (kind == CommandKind.LeaseKeepAlive)
        {
            var renewed = _leases.Renew(id, context.Now, out ttlSeconds);
            if (renewed == LeaseState.Recorded) _recorder.Erase(id);
            return renewed;
        }

        var state = _leases.Find(id, context.Now, out grantedTtlSeconds, out var remaining);
        ttlSeconds = (long)remaining.TotalSeconds;
        return state;
    }
}
