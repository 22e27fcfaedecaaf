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
/// The background task that expires leases and serves keep-alive and time-to-live requests on the leader, like etcd's lessor.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Lease deadlines are kept in the leader's memory (<see cref="LeaseClock"/>), so a keep-alive normally needs no log entry. It is
/// acknowledged after a majority has confirmed the leadership.</item>
/// <item>A new leader restarts all timers once it has applied the earlier entries, so an election never makes a lease expire early.</item>
/// <item>The remaining time of idle leases is checkpointed in the log (<see cref="LeaseTimeRecorder"/>), so frequent elections do not
/// extend them forever.</item>
/// <item>Overdue leases are expired in batches, through the log.</item>
/// </list>
/// See docs/internals/state-machine.md.
/// </remarks>
/// <param name="context">The node.</param>
/// <param name="hasRoom">Whether the members have disk space for non-essential entries such as checkpoints.</param>
/// <param name="admission">Throttles expiries while the key index has little capacity for tombstones.</param>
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

    /// <summary>The lease IDs of the revokes that this leader has proposed but not yet applied, by request ID.</summary>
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
            // Start the timers once all earlier entries are applied, because one of them may erase a checkpointed remaining time.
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

    /// <summary>Tracks a lease revoke. Called when any command is passed to the Raft core.</summary>
    public void OnProposed(Request request)
    {
        if (request.Payload.Span is not [_, (byte)CommandKind.LeaseRevoke, ..]) return;
        if (!Command.TryDecode(request.Payload, out _, out var message) || LeaseFields.Read(message, out var fields) is not null) return;
        _leases.ExpectRevoke(fields.Id);
        _revokes[request.Id] = fields.Id;
    }

    /// <summary>Called when a command was applied, overwritten by another leader's entry, or rejected.</summary>
    public void OnEnded(long requestId) => _revokes.Remove(requestId);

    /// <summary>
    /// Responds to a keep-alive as soon as a majority has confirmed leadership, without waiting for a slow command to be applied. This is
    /// safe because only an expiry or a revoke can end a live lease, and this leader knows those that are still pending.
    /// </summary>
    /// <returns>Null if the request must wait until the log is applied.</returns>
    public CommandResult? TryAnswerAtOnce(Request request)
    {
        if (!KeepsLeases || ReadId(request, out var kind) is not { } id || kind != CommandKind.LeaseKeepAlive) return null;
        return _leases.Find(id, context.Now, out _, out _) == LeaseState.Alive && !_revokes.ContainsValue(id) ? Answer(request) : null;
    }

    /// <summary>
    /// Responds to a lease request. The caller guarantees that a majority has confirmed leadership since the request arrived, and that this
    /// node has applied all entries that earlier leaders may have committed.
    /// </summary>
    /// <returns>Null if the request must be retried.</returns>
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

    /// <summary>
    /// Whether a request grants a lease ID whose revoke is still pending. It must wait, because the old lease can expire until the revoke
    /// is applied, and that expiry would remove the new lease.
    /// </summary>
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
