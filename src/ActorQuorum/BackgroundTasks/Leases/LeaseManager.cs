using System.Collections.Immutable;
using ActorQuorum.BackgroundTasks.Admission;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.BackgroundTasks.Leases;

/// <summary>
/// The background task that expires leases and serves keep-alive and time-to-live requests on the leader, like etcd's lessor.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Lease deadlines are kept in the leader's memory (<see cref="LeaseClock"/>), so a keep-alive normally needs no log entry. It is
/// acknowledged after a majority has confirmed the leadership.</item>
/// <item>A new leader restarts all timers once it has applied the earlier entries, so an election never makes a lease expire early.</item>
/// <item>The remaining time of idle leases is checkpointed in the log (<see cref="LeaseCheckpointer"/>), so frequent elections do not
/// extend them forever.</item>
/// <item>Overdue leases are expired in batches, through the log.</item>
/// </list>
/// See docs/internals/state-machine.md.
/// </remarks>
/// <param name="context">The node.</param>
/// <param name="limits">Defines how many leases count as many.</param>
/// <param name="metrics">Counts renewals and expiries.</param>
/// <param name="hasSpace">Whether the members have disk space for non-essential entries such as checkpoints.</param>
/// <param name="admission">Throttles expiries while the key index has little capacity for tombstones.</param>
internal sealed class LeaseManager(
    BackgroundTaskContext context, LimitOptions limits, NodeMetrics metrics, Func<bool> hasSpace,
    WriteAdmission admission) : IBackgroundTask, IAdmissionCheck
{
    private const int LeasesPerExpiry = 100;

    /// <summary>The maximum number of expiry commands per tick. This allows ten times etcd's rate of lease expirations.</summary>
    private const int ExpiriesPerTick = 10;

    private static readonly Hold s_waitForLog = new(QuorumError.NoLeader, Reason: null, CanWait: true);

    private readonly LeaseClock _leases = new();
    private readonly LeaseCheckpointer _checkpointer = new();
    private readonly SingleFlightProposer _checkpointProposer = new(context);
    private readonly Predicate<long> _addToExpiryAndCheckFull = admission.AddToExpiry;

    /// <summary>The lease IDs of the revokes that this leader has proposed but not yet applied, by request ID.</summary>
    private readonly Dictionary<long, long> _pendingRevokes = [];

    /// <summary>The number of <see cref="_pendingRevokes"/> for each lease ID, so that a keep-alive need not search them.</summary>
    private readonly Dictionary<long, int> _pendingRevokeCounts = [];

    /// <summary>The term in which this node has restarted the timers of all leases.</summary>
    private long _startedInTerm;

    private bool AreTimersRunning => context.IsLeading && _startedInTerm == context.Core.Term;

    public void Tick()
    {
        if (!AreTimersRunning) return;
        for (var i = 0; i < ExpiriesPerTick && admission.AllowsExpiry; i++)
        {
            if (_leases.TakeExpired(context.Now, LeasesPerExpiry, _addToExpiryAndCheckFull) is not { IsEmpty: false } expired) continue;
            admission.EndExpiry();
            Expire(expired);
        }

        if (_checkpointProposer.IsReady
            && _checkpointer.TakeCommand(_leases, context.Now, mayCheckpoint: _leases.Count > 0 && hasSpace()) is { } command)
        {
            _checkpointProposer.Send(command, onRejected: () => _checkpointer.OnRejected(_leases));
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
                _checkpointer.Apply(changes);
                metrics.Leases = _leases.Count;
                break;
        }
    }

    /// <summary>
    /// Returns null to admit a request, or a hold that makes it wait for the log. A keep-alive already renews its lease here, before the
    /// leadership is confirmed, so that the lease does not expire during the confirmation.
    /// </summary>
    public Hold? Admit(Request request)
    {
        if (!context.IsLeading) return null;
        if (request.Kind != RequestKind.Lease) return GrantsRevokedId(request) ? s_waitForLog : null;
        if (!AreTimersRunning) return s_waitForLog;
        if (ReadId(request, out var kind) is not { } id) return null;

        // With many leases, a keep-alive that arrives on its usual schedule is "routine": it waits for the next regular heartbeat to
        // confirm the leadership, instead of causing an extra one.
        request.IsRoutine = kind == CommandKind.LeaseKeepAlive && _leases.Count >= limits.ManyLeases
            && _leases.IsRenewalRegular(id, context.Now);

        // Wait while the lease's expiry is in the log (Expiring). Also wait while the log has a checkpoint of its remaining time
        // (Recorded), because a new leader would resume from that checkpoint and lose the renewal.
        return RenewOrFind(kind, id, out _, out _) is LeaseState.Expiring or LeaseState.Recorded ? s_waitForLog : null;
    }

    /// <summary>Tracks a lease revoke. Called when any command is passed to the Raft core.</summary>
    public void OnProposed(Request request)
    {
        if (request.Payload.Span is not [_, (byte)CommandKind.LeaseRevoke, ..]) return;
        if (!Command.TryDecode(request.Payload, out _, out var message) || LeaseFields.Read(message, out var fields) is not null) return;
        _leases.ExpectRevoke(fields.Id);
        if (_pendingRevokes.TryAdd(request.Id, fields.Id))
            _pendingRevokeCounts[fields.Id] = _pendingRevokeCounts.GetValueOrDefault(fields.Id) + 1;
    }

    /// <summary>Called when a command was applied, overwritten by another leader's entry, or rejected.</summary>
    public void OnCommandCompleted(long requestId)
    {
        if (_pendingRevokes.Remove(requestId, out var id) && --_pendingRevokeCounts[id] == 0) _pendingRevokeCounts.Remove(id);
    }

    /// <summary>
    /// Responds to a keep-alive as soon as a majority has confirmed leadership, without waiting for a slow command to be applied. This is
    /// safe because only an expiry or a revoke can end a live lease, and this leader knows those that are still pending.
    /// </summary>
    /// <returns>Null if the request must wait until the log is applied.</returns>
    public CommandResult? TryRespondEarly(Request request)
    {
        if (!AreTimersRunning || ReadId(request, out var kind) is not { } id || kind != CommandKind.LeaseKeepAlive) return null;
        return _leases.Find(id, context.Now, out _, out _) == LeaseState.Alive && !_pendingRevokeCounts.ContainsKey(id)
            ? Respond(request)
            : null;
    }

    /// <summary>
    /// Responds to a lease request. The caller guarantees that a majority has confirmed leadership since the request arrived, and that this
    /// node has applied all entries that earlier leaders may have committed.
    /// </summary>
    /// <returns>Null if the request must be retried.</returns>
    public CommandResult? Respond(Request request)
    {
        if (!AreTimersRunning) return null;
        var revision = context.State.View.Revision;
        if (ReadId(request, out var kind) is not { } id) return Rejection.UnknownCommand.At(revision);
        var state = RenewOrFind(kind, id, out var ttlSeconds, out var grantedTtlSeconds);
        if (state is LeaseState.Expiring or LeaseState.Recorded) return null;
        if (kind == CommandKind.LeaseKeepAlive) metrics.KeepAlives++;
        return state == LeaseState.Unknown
            ? Rejection.NoSuchLease.At(revision)
            : new(0, null, revision, LeaseResponses.Encode(id, ttlSeconds, grantedTtlSeconds));
    }

    /// <summary>Returns the lease ID of a keep-alive or time-to-live request, or null if the request is anything else.</summary>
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
        _pendingRevokes.Count > 0 && Command.TryDecode(request.Payload, out var kind, out var message) && kind == CommandKind.LeaseGrant
        && LeaseFields.Read(message, out var grant) is null && _pendingRevokeCounts.ContainsKey(grant.GrantedId);

    private void Start()
    {
        if (!context.IsLeading) return;
        _startedInTerm = context.Core.Term;
        _leases.Restart(context.Now);
        _checkpointer.Restart(context.Now);
    }

    private void Expire(ImmutableArray<long> expired) => context.Propose(LeaseRequests.Expire(expired.AsSpan()), isRejected =>
    {
        if (isRejected) _leases.CancelExpiry(expired);
        else metrics.LeasesExpired += expired.Length;
    });

    /// <summary>Renews the lease for a keep-alive, and only looks it up for a time-to-live request.</summary>
    private LeaseState RenewOrFind(CommandKind kind, long id, out long ttlSeconds, out long grantedTtlSeconds)
    {
        grantedTtlSeconds = 0;
        if (kind == CommandKind.LeaseKeepAlive)
        {
            var renewed = _leases.Renew(id, context.Now, out ttlSeconds);
            if (renewed == LeaseState.Recorded) _checkpointer.Erase(id);
            return renewed;
        }

        var state = _leases.Find(id, context.Now, out grantedTtlSeconds, out var remaining);
        ttlSeconds = (long)remaining.TotalSeconds;
        return state;
    }
}
