using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Duties.Admission;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Duties.Leases;

/// <summary>
/// Expires leases, and answers keep-alives, on the leader. docs/internals/state-machine.md explains why a lease never expires early.
/// </summary>
/// <param name="context">The node.</param>
/// <param name="hasRoom">Whether the members have room for entries that are not essential.</param>
/// <param name="admission">Paces the expiries while the index is short of room for tombstones.</param>
internal sealed class LeaseKeeper(DutyContext context, Func<bool> hasRoom, WriteAdmission admission) : IDuty
{
    private const int LeasesPerExpiry = 100;

    /// <summary>The maximum number of expiry commands per tick. This allows ten times etcd's rate of lease expirations.</summary>
    private const int ExpiriesPerTick = 10;

    private static readonly Hold s_waitForLog = new(QuorumError.NoLeader, Reason: null, CanWait: true);

    private readonly LeaseClock _leases = new();
    private readonly LeaseTimeRecorder _recorder = new();
    private readonly LeaderCommand _times = new(context);
    private readonly Predicate<long> _fillsExpiry = admission.AddToExpiry;

    /// <summary>The lease of each revoke that this leader has proposed and not applied, by the id of its request.</summary>
    private readonly Dictionary<long, long> _revokes = [];

    /// <summary>The term in which this node has restarted the timers of all leases.</summary>
    private long _startedInTerm;

    private bool KeepsLeases => context.IsLeading && _startedInTerm == context.Core.Term;

    public void Tick()
    {
        if (!KeepsLeases) return;
        for (var i = 0; i < ExpiriesPerTick && admission.AllowsExpiry; i++)
        {
            if (_leases.TakeExpired(context.Now, LeasesPerExpiry, _fillsExpiry) is not { IsEmpty: false } expired) continue;
            admission.EndExpiry();
            Expire(expired);
        }

        if (context.State.View.Level >= FeatureLevel.LeaseTimes && _times.IsReady
            && _recorder.TakeCommand(_leases, context.Now, mayRecord: _leases.Count > 0 && hasRoom()) is { } command)
        {
            _times.Send(command, refused: () => _recorder.Refused(_leases));
        }
    }

    public void Handle(object message)
    {
        switch (message)
        {
            // Start the timers once all earlier entries are applied, because one of them may erase a recorded time.
            case Elected: context.WhenApplied(context.Core.LastIndex, Start); break;

            case StateApplied { Leases: { } changes }:
                _leases.Apply(changes, context.Now);
                _recorder.Apply(changes);
                context.Node.Tally.Leases = _leases.Count;
                break;
        }
    }

    /// <summary>Applies a keep-alive before leadership is confirmed, so that the lease does not expire during the confirmation.</summary>
    public Hold? Admit(Request request)
    {
        if (!context.IsLeading) return null;
        if (request.Kind != RequestKind.Lease) return GrantsRevokedId(request) ? s_waitForLog : null;
        if (!KeepsLeases) return s_waitForLog;
        if (ReadId(request, out var kind) is not { } id) return null;
        request.IsRoutine = kind == CommandKind.LeaseKeepAlive && _leases.Count >= context.Node.Options.Limits.ManyLeases
            && _leases.IsRenewalRegular(id, context.Now);
        return RenewOrFind(kind, id, out _, out _) is LeaseState.Expiring or LeaseState.Recorded ? s_waitForLog : null;
    }

    /// <summary>Called when a command goes to the core.</summary>
    public void OnProposed(Request request)
    {
        if (request.Payload.Span is not [_, (byte)CommandKind.LeaseRevoke, ..]) return;
        if (!Command.TryDecode(request.Payload, out _, out var message) || LeaseFields.Read(message, out var fields) is not null) return;
        _leases.ExpectRevoke(fields.Id);
        _revokes[request.Id] = fields.Id;
    }

    /// <summary>Called when a command was applied, replaced or refused.</summary>
    public void OnEnded(long requestId) => _revokes.Remove(requestId);

    /// <summary>
    /// Answers a keep-alive as soon as a majority has confirmed leadership, so that it does not wait for a long command. Only an expiry
    /// or a revoke can end a live lease, and this leader knows those that it has not applied yet.
    /// </summary>
    /// <returns>Null if the request must wait for the applying.</returns>
    public CommandResult? TryAnswerAtOnce(Request request)
    {
        if (!KeepsLeases || ReadId(request, out var kind) is not { } id || kind != CommandKind.LeaseKeepAlive) return null;
        return _leases.Find(id, context.Now, out _, out _) == LeaseState.Alive && !_revokes.ContainsValue(id) ? Answer(request) : null;
    }

    /// <summary>
    /// Answers a lease request. By now, a majority has confirmed leadership since the request arrived, and this node has applied
    /// all entries that earlier leaders may have committed.
    /// </summary>
    /// <returns>Null if the request must be tried again.</returns>
    public CommandResult? Answer(Request request)
    {
        if (!KeepsLeases) return null;
        var revision = context.State.View.Revision;
        if (ReadId(request, out var kind) is not { } id) return Refusal.UnknownCommand.At(revision);
        var state = RenewOrFind(kind, id, out var ttlSeconds, out var grantedTtlSeconds);
        if (state is LeaseState.Expiring or LeaseState.Recorded) return null;
        if (kind == CommandKind.LeaseKeepAlive) context.Node.Tally.KeepAlives++;
        return state == LeaseState.Unknown
            ? Refusal.NoSuchLease.At(revision)
            : new(0, null, revision, LeaseAnswers.Encode(id, ttlSeconds, grantedTtlSeconds));
    }

    private static long? ReadId(Request request, out CommandKind kind) =>
        Command.TryDecode(request.Payload, out kind, out var message) && Command.IsForLeader(request.Payload)
        && LeaseFields.Read(message, out var fields) is null
            ? fields.Id
            : null;

    /// <summary>The old lease can expire until its revoke is applied, and that expiry would remove a new lease with the same id.</summary>
    private bool GrantsRevokedId(Request request) =>
        _revokes.Count > 0 && Command.TryDecode(request.Payload, out var kind, out var message) && kind == CommandKind.LeaseGrant
        && LeaseFields.Read(message, out var grant) is null && _revokes.ContainsValue(grant.GrantedId);

    private void Start()
    {
        if (!context.IsLeading) return;
        _startedInTerm = context.Core.Term;
        _leases.Restart(context.Now);
        _recorder.Restart(context.Now);
    }

    private void Expire(ImmutableArray<long> expired) => context.Propose(LeaseRequests.Expire(expired.AsSpan()), isRefused =>
    {
        if (isRefused) _leases.CancelExpiry(expired);
        else context.Node.Tally.LeasesExpired += expired.Length;
    });

    private LeaseState RenewOrFind(CommandKind kind, long id, out long ttlSeconds, out long grantedTtlSeconds)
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
