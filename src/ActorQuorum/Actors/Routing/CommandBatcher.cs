using System.Runtime.InteropServices;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Actors.Routing;

/// <summary>
/// Implements group commit for <see cref="RequestRouter"/>: collects commands while the previous batch is in flight, and then releases them
/// together, in order.
/// </summary>
/// <remarks>
/// On the leader, a batch is in flight until its last command is applied. On a follower, commands wait for the current write to its log, so
/// that they are forwarded together with the acknowledgement of that write. Plain puts from this node's own callers are also combined into
/// a single <see cref="PutBatch"/> command (docs/internals/architecture.md, "Group commit").
/// </remarks>
/// <param name="host">Provides the clock and the state of the current log write.</param>
/// <param name="replica">Provides the feature level.</param>
/// <param name="limits">Limits the size of a batch.</param>
/// <param name="pending">Tracks the requests once they are released.</param>
/// <param name="route">Routes a pending request.</param>
internal sealed class CommandBatcher(
    ActorHost host, ReplicaView replica, LimitOptions limits, PendingRequests pending, Action<Request> route)
{
    /// <summary>
    /// A batch of this size is released immediately, because its fixed cost is then small compared with that of its commands.
    /// </summary>
    private const int MaxBytes = 128 << 10;

    /// <summary>
    /// When this many commands are waiting, they are released although a batch is still in flight, so that the leader and its followers
    /// work in parallel (pipelining). This happens at most once per batch. With fewer commands, the overhead of the extra batch would
    /// outweigh the gain.
    /// </summary>
    public const int OverlapCommands = 24;

    /// <summary>A <see cref="BlockedLockJoin"/> waits for another command until the first clock tick after this time.</summary>
    public static readonly TimeSpan MaxJoinDelay = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// A <see cref="BlockedLockJoin"/> waits only if another command followed the previous join within this time. If a lock is held for
    /// longer, the join is better committed during that time, so that the release has a batch to itself.
    /// </summary>
    public static readonly TimeSpan QuickHandover = TimeSpan.FromMilliseconds(2);

    private readonly int _maxBatchBytes = Math.Min(PutBatch.MaxBytes, limits.RequestSizeBytes);
    private readonly int _maxBatchPuts = Math.Min(PutBatch.MaxPuts, limits.BatchPuts);
    private readonly GroupCommitGate _inFlight = new();
    private readonly List<Request> _commands = [];
    private readonly List<Request> _puts = [];
    private int _sizeBytes;
    private int _putBytes;
    private long _lastProposedId;

    /// <summary>The request ID of the last command in the leader's batch in flight, or zero.</summary>
    private long _batchEndId;
    private bool _hasOverlapped;

    /// <summary>When a <see cref="BlockedLockJoin"/> could first have started a batch, if it is the most recent command.</summary>
    private TimeSpan? _blockedJoinAt;

    /// <summary>Blocked joins wait until this time, which is shortly after the last quick handover.</summary>
    private TimeSpan _joinsWaitUntil;

    public void Add(Request command)
    {
        var now = host.Now;
        if (_blockedJoinAt is { } joinedAt) _joinsWaitUntil = now - joinedAt < QuickHandover ? now + MaxJoinDelay : default;
        _blockedJoinAt = null;
        command.Deadline = now + command.Timeout;
        _commands.Add(command);
        _sizeBytes += command.Payload.Length;
        if (_commands.Count >= limits.GroupCommitCommands || _sizeBytes >= MaxBytes) Release();
    }

    public void OnProposed(long requestId) => _lastProposedId = requestId;

    /// <summary>Called when a command was applied, overwritten in the log or rejected.</summary>
    public void OnEnded(long requestId)
    {
        if (requestId != _batchEndId) return;
        _batchEndId = 0;
        _hasOverlapped = false;
        _inFlight.End(host.Now);
    }

    /// <summary>Called after each batch of mailbox messages. Releases the collected commands unless they must wait.</summary>
    public void EndTurn(MemberId leader)
    {
        if (_commands.Count > 0 && !MustWait(leader)) Release();
        if (_batchEndId == 0 && _lastProposedId != 0)
        {
            _batchEndId = _lastProposedId;
            _inFlight.Begin(host.Now);
        }

        _lastProposedId = 0;
    }

    public void FailAll(QuorumError error, string message)
    {
        foreach (var command in _commands) command.ReplyTo.Fail(error, message);
        _commands.Clear();
        _sizeBytes = 0;
    }

    private void Release()
    {
        // Do not combine puts while the node is at its limit of pending requests. A combined request stays pending until all its callers
        // have cancelled, so combining could take the node over that limit.
        var formsBatches = _commands.Count > 1 && !pending.IsFull;
        foreach (var command in _commands)
        {
            if (command.IsCancelled) continue;
            if (formsBatches && !command.IsForwarded && PutBatch.CanContain(command.Payload))
            {
                AddPut(command);
                continue;
            }

            // Send the collected puts first, to preserve the order of this node's own commands.
            if (!command.IsForwarded) SendPuts();
            Send(command, command.Deadline);
        }

        SendPuts();
        _commands.Clear();
        _sizeBytes = 0;
    }

    private bool MustWait(MemberId leader)
    {
        if (leader.IsNone) return false;
        if (leader != replica.Self) return host.LogWrite.TryAwait(host.Now);

        // The ProcessorGate batches processor commands itself.
        if (_commands[^1].Processor is not null) return false;

        // With no batch in flight, the applied state shows whether a lock is taken.
        if (_batchEndId == 0 && AreAllBlockedJoins())
        {
            _blockedJoinAt ??= host.Now;
            var waited = host.Now - (_commands[0].Deadline - _commands[0].Timeout);
            if (host.Now < _joinsWaitUntil && waited < MaxJoinDelay) return true;
        }

        // Do not wait if the quorum is a long network round trip away, or if no batch is in flight to wait for.
        if (host.IsQuorumFar || !_inFlight.TryAwait(host.Now)) return false;
        if (_hasOverlapped || _commands.Count < OverlapCommands) return true;
        _hasOverlapped = true;
        return false;
    }

    private bool AreAllBlockedJoins()
    {
        if (_commands.Count >= OverlapCommands) return false;

        // Start with the newest command, which is the one that ends the wait.
        for (var i = _commands.Count - 1; i >= 0; i--)
            if (!BlockedLockJoin.Matches(_commands[i].Payload, replica.State.View)) return false;
        return true;
    }

    private void AddPut(Request put)
    {
        var sizeBytes = PutBatch.Measure(put.Payload);
        var isFull = _puts.Count == _maxBatchPuts || _putBytes + sizeBytes > _maxBatchBytes;
        if (isFull || (_puts.Count > 0 && put.Timeout != _puts[0].Timeout)) SendPuts();
        _puts.Add(put);
        _putBytes += sizeBytes;
    }

    private void SendPuts()
    {
        if (_puts.Count == 0) return;
        Send(_puts is [var only] ? only : BatchReply.CreateRequest(CollectionsMarshal.AsSpan(_puts)), _puts[0].Deadline);
        _puts.Clear();
        _putBytes = 0;
    }

    private void Send(Request request, TimeSpan deadline)
    {
        pending.Add(request, deadline - request.Timeout);
        route(request);
    }
}
