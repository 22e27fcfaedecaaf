using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Streamed;
using ActorQuorum.Client.Transport;
using ActorQuorum.Client.Watches;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client;

/// <summary>
/// The remote <see cref="IStoreGateway"/> behind a <see cref="QuorumClient"/>: sends the store's commands and queries over etcd's gRPC API.
/// A <see cref="StoreRequest"/> contains etcd's message, so this class only selects the gRPC method and the retry rules, and translates
/// responses and failures. The <see cref="Session"/> handles endpoints and failover.
/// </summary>
internal sealed class ClientGateway : IStoreGateway
{
    /// <summary>The largest write that may be hedged, which means sent again while its first attempt is still pending.</summary>
    private const int MaxHedgedWriteBytes = 64 << 10;

    // Every response has its header in field 1, and this message has no other fields.
    private static readonly MessageParser<LeaseRevokeResponse> s_headerParser = LeaseRevokeResponse.Parser.WithDiscardUnknownFields(true);

    /// <summary>The longest time that a write waits for earlier watches on its keys to learn their start revision.</summary>
    private static readonly TimeSpan s_maxWaitForWatches = TimeSpan.FromSeconds(1);

    private readonly Session _session;
    private readonly TimeSpan _timeout;
    private readonly UrgentQueries _urgent;
    private readonly StartRevisions _startRevisions;
    private readonly WatchMultiplexer _watches;
    private readonly Func<ByteString, CommandResult> _parseResponse;
    private long _term;

    public ClientGateway(Session session, TimeSpan timeout, WatchBuffers? buffers = null)
    {
        _session = session;
        _timeout = timeout;
        _urgent = new(session);
        _parseResponse = ParseResponse;
        _startRevisions = new(ReadRevisionAsync);
        _watches = new(session, buffers ?? new());
    }

    public long Term => Volatile.Read(ref _term);

    /// <summary>
    /// The period since the client last found its cluster restored, replaced or rolled back. Revisions and leases are valid only within one
    /// such epoch. <c>Home</c> is the cluster that the client is pinned to.
    /// </summary>
    public ClusterEpoch Epoch => _session.Home.Epoch;

    /// <summary>False until a probe has identified the cluster.</summary>
    public bool ReauthorizesWatches => _session.Home.Current is { ReauthorizesWatches: true };

    public QuorumException? Outage => _session.Outage is { } failure
        ? new(QuorumError.NoLeader, FormatMessage(QuorumError.NoLeader, failure)) { Cause = GetCause(QuorumError.NoLeader, failure) }
        : null;

    /// <summary>
    /// How long a shutdown waits to release a lease or lock: a fifth of the request timeout, between 2 and 10 seconds. A client that cannot
    /// reach its cluster waits only 200 ms.
    /// </summary>
    public TimeSpan LeaveTimeout =>
        TimeSpan.FromSeconds(_session.State == QuorumClientState.CutOff ? 0.2 : Math.Clamp(_timeout.TotalSeconds / 5, 2, 10));

    /// <summary>Sends a lease query without using the thread pool, so that it works while the pool is starved.</summary>
    public void QueryWithoutPool(UrgentQuery query) => _urgent.Start(query);

    public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
        _startRevisions.HasWaiting ? WriteAfterWatchesAsync(command, cancellationToken) : WriteAsync(command, cancellationToken);

    public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        query.Kind switch
        {
            CommandKind.Range => RangeAsync(query, consistency, cancellationToken),
            CommandKind.LeaseKeepAlive => KeepAliveAsync(query, cancellationToken),
            CommandKind.LeaseTimeToLive or CommandKind.LeaseKeys => TimeToLiveAsync(query, cancellationToken),
            _ => SendAsync(query, cancellationToken),
        };

    public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        _watches.ReadAsync(watch, _startRevisions, cancellationToken);

    /// <summary>
    /// Delays a write until the watches that were started "from now" have fetched their start revision. Otherwise a caller that starts a
    /// watch and then writes could miss its own write.
    /// </summary>
    private async Task<CommandResult> WriteAfterWatchesAsync(StoreRequest command, CancellationToken cancellationToken)
    {
        await _startRevisions.WaitForAsync(new(command.Kind, command.Message.Span))
            .WaitAsync(s_maxWaitForWatches, Scheduler.Time, cancellationToken).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        return await WriteAsync(command, cancellationToken).AnyContext();
    }

    private Task<CommandResult> WriteAsync(StoreRequest command, CancellationToken cancellationToken)
    {
        var kind = command.Kind;
        var isJournal = Command.IsForJournal(kind);
        var supervision = command.Message.Length <= MaxHedgedWriteBytes ? Supervision.Hedges : Supervision.FailsOver;
        var rules = CallRules.Write(_timeout, supervision) with
        {
            IsNewMethod = isJournal, HasEncodedHeader = !isJournal && kind != CommandKind.Process,
            IdempotencyKey = command.IdempotencyKey,
        };
        var floor = _session.Rollbacks.GetFloor();
        var writing = _session.Runner.CallAsync(ToCall(command), rules, cancellationToken);
        var parse = isJournal ? ParseJournalResponse : kind == CommandKind.Process ? ParseProcessResponse : _parseResponse;
        return CompleteCallAsync(writing, parse, command, isWrite: true, floor);
    }

    private static RawCall ToCall(StoreRequest request) =>
        new(request.Kind, EtcdMethods.For(request.Kind), UnsafeByteOperations.UnsafeWrap(request.Message));

    /// <summary>Despite its name, the field <c>Refused</c> holds the result of any journal command.</summary>
    private static CommandResult ParseJournalResponse(ByteString response) =>
        new(0, null, 0, JournalResponse.Parser.ParseFrom(response).Refused.Memory);

    private static CommandResult ParseProcessResponse(ByteString response) =>
        new(0, null, 0, ProcessResponse.Parser.ParseFrom(response).Result.Memory);

    /// <summary>
    /// Fetches the store's current revision for a watch on <paramref name="keys"/>. It counts the range's first key, because a user who may
    /// watch the range is also permitted to read that key.
    /// </summary>
    private async Task<long> ReadRevisionAsync(KeyInterval keys)
    {
        var first = new RangeRequest { Key = UnsafeByteOperations.UnsafeWrap(keys.Start), CountOnly = true };
        try
        {
            var now = await RangeAsync(new(CommandKind.Range, first), Consistency.Linearizable, default).AnyContext();
            return QuorumStore.EnsureSuccess(now).Revision;
        }
        catch (QuorumException e) when (e.InnerException is ObjectDisposedException)
        {
            // Throw the same exception that ends a running watch.
            throw new ObjectDisposedException(nameof(QuorumClient));
        }
    }

    private CommandResult ExplainDenial(CommandResult result, StoreRequest request)
    {
        if (result.ErrorCode is not (ErrorCode.Denied or ErrorCode.LoginFailed or ErrorCode.NoUser)) return result;
        var action = AuthErrorMessages.Describe(request.Kind, request.Message.Span);
        return result with { Error = AuthErrorMessages.Explain(result.Error!, _session.Current.Login?.Name, action) };
    }

    private static CommandResult NoSuchLease(long revision) => new((int)StatusCode.NotFound, EtcdErrors.NoSuchLease, revision, default);

    private CommandResult ParseResponse(ByteString response)
    {
        var header = s_headerParser.ParseFrom(response).Header ?? new();
        Volatile.Write(ref _term, (long)header.RaftTerm);
        RecordMember(header);
        return new(0, null, header.Revision, response.Memory);
    }

    /// <summary>
    /// If the client has only one endpoint, records which member responded, so that a load balancer at that address can be detected. With
    /// several endpoints, their status probes record this.
    /// </summary>
    private void RecordMember(ResponseHeader header)
    {
        if (_session.Endpoints is [var only]) only.Health.OnResponseFrom(header.MemberId);
    }

    private Task<CommandResult> SendAsync(StoreRequest query, CancellationToken cancellationToken)
    {
        var call = ToCall(query);
        return CallAsync(
            (endpoint, options) => endpoint.Calls.AsyncUnaryCall(call.Method, null, options, call.Request), _parseResponse, query,
            cancellationToken);
    }

    private Task<CommandResult> RangeAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
    {
        var needsLeader = consistency != Consistency.Serializable;
        var rules = CallRules.Read(_timeout, Supervision.Hedges) with { NeedsLeader = needsLeader, HasEncodedHeader = true };
        var floor = _session.Rollbacks.GetFloor();
        var reading = _session.Runner.CallAsync(ToCall(query), rules, cancellationToken);

        // A serializable read may legitimately return an old revision, so it gets a floor of 0, which disables the rollback detection.
        return needsLeader
            ? CompleteCallAsync(reading, _parseResponse, query, isWrite: false, floor, (rules.Deadline, cancellationToken))
            : CompleteCallAsync(reading, _parseResponse, query, isWrite: false, floor with { Revision = 0 });
    }

    private Task<CommandResult> KeepAliveAsync(StoreRequest query, CancellationToken cancellationToken)
    {
        var id = LeaseKeepAliveRequest.Parser.ParseFrom(query.Message.Span).ID;
        return CallAsync(
            (endpoint, options) => EtcdMethods.KeepAlive(endpoint.Calls, id, options),
            renewed => renewed.TTL > 0
                ? new(0, null, renewed.Header.Revision, renewed.ToByteArray())
                : NoSuchLease(renewed.Header.Revision),
            query, cancellationToken);
    }

    private async Task<CommandResult> TimeToLiveAsync(StoreRequest query, CancellationToken cancellationToken)
    {
        var response = await SendAsync(query, cancellationToken).AnyContext();
        return LeaseTimeToLiveResponse.Parser.ParseFrom(response.Payload.Span).TTL < 0 ? NoSuchLease(response.Revision) : response;
    }

    private Task<CommandResult> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, Func<T, CommandResult> parse, StoreRequest query,
        CancellationToken cancellationToken)
    {
        var rules = CallRules.Read(_timeout, Supervision.Hedges) with { HasEncodedHeader = true };
        var floor = _session.Rollbacks.GetFloor();
        var call = _session.Runner.CallAsync(start, rules, cancellationToken);
        return CompleteCallAsync(call, parse, query, isWrite: false, floor);
    }

    /// <summary>Awaits a call, and translates its response or failure.</summary>
    /// <remarks>
    /// This method also detects that the cluster was rolled back to older data. <paramref name="floor"/> is the highest revision that the
    /// client had seen before the call, so a lower revision in the response is suspicious. A very large jump ahead is also suspicious,
    /// because a restored cluster skips revisions. After such a jump, a linearizable read (the only caller that passes
    /// <paramref name="checkLimits"/>) asks the cluster whether it has lost history before it returns, so that its caller learns of a
    /// rollback before it sees the new data.
    /// </remarks>
    private async Task<CommandResult> CompleteCallAsync<T>(
        Task<T> call, Func<T, CommandResult> parse, StoreRequest request, bool isWrite, RevisionFloor floor,
        (Deadline Deadline, CancellationToken Token)? checkLimits = null)
    {
        try
        {
            var result = parse(await call.AnyContext());
            if (checkLimits is var (deadline, token) && RollbackDetector.MayFollowSkip(floor.Epoch, result.Revision))
                await _session.Rollbacks.CheckAsync(floor.Epoch, result.Revision, deadline, token).AnyContext();
            _session.Rollbacks.OnResult(floor, request, result);
            return result;
        }
        catch (ObjectDisposedException e)
        {
            throw new QuorumException(QuorumError.Stopped, "the client was disposed", e);
        }
        catch (CallFailedException e) when (ToQuorumError(e, isWrite) is var error)
        {
            return error == QuorumError.Refused
                ? ExplainDenial(new((int)(e.Status?.StatusCode ?? StatusCode.Unknown), e.Message, 0, default), request)
                : throw new QuorumException(error, FormatMessage(error, e), e) { Cause = GetCause(error, e) };
        }
    }

    private static QuorumError ToQuorumError(CallFailedException e, bool isWrite) => e switch
    {
        { Failure: CallFailure.NoQuorum } => QuorumError.NoLeader,
        { Failure: CallFailure.ResponseLost } when isWrite => QuorumError.OutcomeUnknown,
        { Code: ErrorCode.TooManyRequests } => QuorumError.Overloaded,
        { Code: ErrorCode.NoSpace } => QuorumError.NoSpace,
        { Code: ErrorCode.TooLarge } => QuorumError.TooLarge,
        { Code: ErrorCode.NeedsUpgrade } => QuorumError.UpgradeNeeded,
        { IsRejection: true } => QuorumError.Refused,
        _ => isWrite ? QuorumError.OutcomeUnknown : QuorumError.TimedOut,
    };

    private static FailureCause GetCause(QuorumError error, CallFailedException e) =>
        error != QuorumError.NoLeader ? FailureCause.Other
        : e.IsTlsError || e.IsUnreachable ? FailureCause.CannotConnect
        : FailureCause.NoQuorum;

    internal static string FormatMessage(QuorumError error, CallFailedException e) => error switch
    {
        QuorumError.NoLeader when e.IsTlsError => $"cannot connect: {e.Message}{(e.Message.EndsWith('?') ? "" : ".")}",
        QuorumError.NoLeader when e.IsUnreachable =>
            $"cannot connect: {e.Message}. Check that the nodes are running, and check the endpoints of the client.",
        QuorumError.NoLeader when EtcdErrors.IsStarting(e.Message) => $"starting: {e.Message}",
        QuorumError.NoLeader when EtcdErrors.Mentions(e.Message, ErrorCode.IndexCorrupt) =>
            $"corrupt index: {e.Message}.",
        QuorumError.NoLeader =>
            $"no quorum: {e.Message}. Check that a majority of the nodes is running, and check the endpoints of the client.",
        QuorumError.OutcomeUnknown => $"outcome unknown: {e.Address}: {e.Message.TrimEnd('.')}. The write may take effect, now or later.",
        _ => $"{e.Address}: {e.Message}",
    };
}
