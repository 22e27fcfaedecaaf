using System.Net;
using ActorQuorum.Commands;
using ActorQuorum.Node;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Server.Audit;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Operations;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>A validated KV request, encoded as the command or query that the node executes.</summary>
/// <param name="Bytes">The command or the query.</param>
/// <param name="Read">The consistency of a query. Null for a command.</param>
/// <param name="IsJson">Whether the request came through the JSON gateway.</param>
internal readonly record struct PreparedRequest(ReadOnlyMemory<byte> Bytes, Consistency? Read, bool IsJson)
{
    /// <summary>The client, so that long reads can be scheduled fairly among connections.</summary>
    public Requester? Requester { get; init; }

    public AuditedRemoval? Removal { get; init; }

    /// <summary>How long a command may wait for a leader (see <see cref="ClientWrites"/>).</summary>
    public TimeSpan? MaxWait { get; init; }
}

/// <summary>A bulk deletion or compaction (<see cref="BulkRemoval"/>) to record in the audit log, with the user who requested it.</summary>
internal sealed record AuditedRemoval(AuditEvent Action, string? User);

/// <summary>
/// Implements etcd's KV service: Range, Put, DeleteRange, Txn and Compact. A call has three steps, which the fast paths also invoke
/// directly: <c>Prepare</c> validates the request, so that invalid ones never reach the Raft log; <see cref="SendAsync"/> submits it to the
/// node; and <see cref="CreateResponseAsync"/> builds the response. Each step throws to reject the call.
/// </summary>
internal sealed class KeyValueService(IQuorumNode node, CallAccess access, int requestLimitBytes, ResponseMemory memory, AuditLog audit)
{
    private readonly IServedNode? _batchingNode = node as IServedNode;

    public int MaxTxnOperations { get; init; } = TxnFields.OperationLimit;

    /// <summary>Validates a request, and adds the caller's identity and the deduplication metadata.</summary>
    /// <param name="kind">The method.</param>
    /// <param name="request">The client's message in a <see cref="RequestBuffer"/>, which can be prepared only once.</param>
    /// <param name="call">The call.</param>
    public PreparedRequest Prepare(CommandKind kind, byte[] request, ClientCall call)
    {
        var message = RequestBuffer.GetMessage(request);
        var read = Validate(kind, ref message, out var removal);
        var caller = access.GetCaller(call);
        var bytes = Command.Prepend(message, kind, caller);
        LogText.SaveInTrace(bytes, call.Trace);
        CheckSize(bytes, read);
        return new(read is null ? WriteMetadata.Wrap(bytes, call) : bytes, read, call.IsJson)
        {
            Requester = call.Trace,
            MaxWait = read is null ? ClientWrites.GetMaxWait(call) : null,
            Removal = removal is null ? null : new(removal, caller.User ?? call.Certificate?.Name),
        };
    }

    /// <summary>Validates a request that arrived on a multiplexed stream, whose headers do not apply to the individual calls.</summary>
    public PreparedRequest Prepare(CommandKind kind, byte[] request, in Caller caller)
    {
        var message = RequestBuffer.GetMessage(request);
        var read = Validate(kind, ref message, out var removal);
        var bytes = Command.Prepend(message, kind, caller);
        CheckSize(bytes, read);
        return new(bytes, read, IsJson: false) { Removal = removal is null ? null : new(removal, caller.User) };
    }

    public ValueTask<CommandResult> SendAsync(in PreparedRequest request, CancellationToken cancellationToken)
    {
        if (request.Removal is not null) return new(SendAndRecordAsync(request, cancellationToken));
        if (request.Read is { } read)
            return _batchingNode?.QueryInBatchAsync(request.Bytes, read, request.Requester, cancellationToken)
                ?? new(node.QueryAsync(request.Bytes, read, cancellationToken));
        return ClientWrites.ProposeAsync(node, request.Bytes, request.MaxWait, request.IsJson, cancellationToken);
    }

    /// <summary>
    /// Builds the response and reserves its memory. It completes synchronously, unless a query must wait for memory and be retried.
    /// </summary>
    public ValueTask<StoreResponse> CreateResponseAsync(
        in PreparedRequest request, CommandResult result, ClientCall call, CancellationToken cancellationToken) =>
        TryCreateResponse(request, result, call) is { } response ? new(response) : RetryQueryAsync(request, call, cancellationToken);

    public ResponseHeaderValue CreateHeader(CommandResult result) => ResponseHeaderValue.Create(node, result.Revision);

    public async Task<StoreResponse> CallAsync(CommandKind kind, byte[] message, ServerCallContext context)
    {
        var call = ClientCall.Of(context);
        var cancellationToken = call.CancellationToken;
        var request = Prepare(kind, message, call);
        return await CreateResponseAsync(request, await SendAsync(request, cancellationToken), call, cancellationToken);
    }

    /// <summary>
    /// Adds the "wide" prefix to a transaction that has more operations than the default limit. The prefix records that this node has
    /// accepted the transaction, so every member applies it regardless of its own limit.
    /// </summary>
    private static Memory<byte> MarkAsWide(ReadOnlyMemory<byte> txn)
    {
        var marked = Headroom.Extend(txn, TxnFields.WidePrefix.Length);
        TxnFields.WidePrefix.CopyTo(marked.Span);
        return marked;
    }

    private async Task<CommandResult> SendAndRecordAsync(PreparedRequest request, CancellationToken cancellationToken)
    {
        var removal = request.Removal!;
        var client = request.Requester?.Connection as IPEndPoint;
        try
        {
            var result = await SendAsync(request with { Removal = null }, cancellationToken);
            if (result.IsSuccess) audit.OnRemoval(removal.Action, "done", removal.User, client);
            return result;
        }
        catch (Exception e) when (e is OperationCanceledException or QuorumException)
        {
            // The command may still be applied.
            audit.OnRemoval(removal.Action, "not confirmed", removal.User, client);
            throw;
        }
    }

    private void CheckSize(ReadOnlyMemory<byte> bytes, Consistency? read)
    {
        // Include the command prefix in the size, as the nodes do, so that no node rejects the command later.
        if (read is null && bytes.Length > requestLimitBytes) throw ErrorTable.TooLarge.ToException();
    }

    /// <summary>
    /// Throws if a request is invalid. Returns the consistency level if it is a query, or null if it is a write. A read-only transaction is
    /// a query, and needs no log entry.
    /// </summary>
    private Consistency? Validate(CommandKind kind, ref ReadOnlyMemory<byte> message, out AuditEvent? removal)
    {
        removal = BulkRemoval.Find(kind, message);
        switch (kind)
        {
            case CommandKind.Range:
                CallAccess.ThrowIf(RangeFields.Read(message, out var range));
                return range.IsSerializable ? Consistency.Serializable : Consistency.Linearizable;
            case CommandKind.Txn:
                CallAccess.ThrowIf(TxnFields.Parse(message, MaxTxnOperations, out var txn));
                CallAccess.ThrowIf(OutdatedPluginGuard.CheckTxn(txn));
                CheckConflicts(txn);
                removal = BulkRemoval.Find(txn);
                if (txn.IsWide) message = MarkAsWide(message);
                return !txn.IsReadOnly ? null : txn.IsSerializable ? Consistency.Serializable : Consistency.Linearizable;
            default:
                CallAccess.ThrowIf(kind switch
                {
                    CommandKind.Put => PutFields.Read(message, out _),
                    CommandKind.DeleteRange => DeleteRangeFields.Read(message, out _),
                    _ => CompactionFields.Read(message, out _),
                });
                return null;
        }
    }

    private void CheckConflicts(TxnFields txn)
    {
        using var reservation = RequestMemory.ReserveWork(txn.ConflictCheckBytes, memory.Budget);
        if (txn.HasConflict()) throw Rejection.DuplicateKey.ToException();
    }

    private async ValueTask<StoreResponse> RetryQueryAsync(PreparedRequest query, ClientCall call, CancellationToken cancellationToken)
    {
        for (var attempt = 1; await memory.WaitForStalledAsync(attempt, cancellationToken); attempt++)
            if (TryCreateResponse(query, await SendAsync(query, cancellationToken), call) is { } response)
                return response;
        throw Rejection.NoMemory.ToException();
    }

    /// <summary>Builds the response, or returns null if there is currently no memory for a query's result.</summary>
    private StoreResponse? TryCreateResponse(in PreparedRequest request, CommandResult result, ClientCall call)
    {
        if (request.Read is not null && result.Error == Rejection.NoMemory.Error) return null;

        // The request carried no user because this node did not know yet that authentication is enabled, and so ignored the client's
        // certificate. Send a retryable error.
        if (StartupRejections.HasIgnoredCertificate(result.Error, call)) throw ErrorTable.NoLeader.ToException();
        var payload = result.OrThrow().Payload;
        call.Trace.ResponseBytes = payload.Length;
        if (memory.TryReserve(payload, call) is not { } writtenBytes)
        {
            // A write has already taken effect, and ResponseLost says so. A query is retried (null) if the memory is only busy, and fails
            // if its result can never fit.
            var rejection = request.Read is null ? Rejection.ResponseLost : memory.GetRejection(payload.Length);
            return rejection == Rejection.NoMemory ? null : throw rejection.ToException();
        }

        return StoreResponse.Create(CreateHeader(result), payload, writtenBytes, request.IsJson);
    }
}
