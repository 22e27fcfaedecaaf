using System.Runtime.CompilerServices;
using ActorQuorum.Client.Calls;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client;

/// <summary>
/// Sends store requests over etcd's API. Store commands already contain etcd's messages, so this class only selects the gRPC method.
/// </summary>
internal sealed class ClientGateway(EndpointGroup endpoints, TimeSpan timeout) : IStoreGateway
{
    private static readonly Method<ByteString, ByteString> s_put = EtcdMethods.Encoded("KV", "Put");
    private static readonly Method<ByteString, ByteString> s_deleteRange = EtcdMethods.Encoded("KV", "DeleteRange");
    private static readonly Method<ByteString, ByteString> s_txn = EtcdMethods.Encoded("KV", "Txn");
    private static readonly Method<ByteString, ByteString> s_range = EtcdMethods.Encoded("KV", "Range");
    private static readonly Method<ByteString, ByteString> s_grant = EtcdMethods.Encoded("Lease", "LeaseGrant");
    private static readonly Method<ByteString, ByteString> s_revoke = EtcdMethods.Encoded("Lease", "LeaseRevoke");
    private static readonly Method<ByteString, ByteString> s_timeToLive = EtcdMethods.Encoded("Lease", "LeaseTimeToLive");
    private static readonly Method<ByteString, ByteString> s_leases = EtcdMethods.Encoded("Lease", "LeaseLeases");

    // Encodes RangeRequest.serializable = true. It can be appended to a request, because in protobuf the last value of a field wins.
    private static readonly byte[] s_serializable = [7 << 3, 1];

    // Every response has its header in field 1, and this message has no other fields.
    private static readonly MessageParser<LeaseRevokeResponse> s_headerParser = LeaseRevokeResponse.Parser.WithDiscardUnknownFields(true);

    private readonly RetriedWrites _writes = new(endpoints);
    private long _term;

    public long Term => Volatile.Read(ref _term);

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken)
    {
        var (kind, request) = Open(command);
        var (key, message) = (WriteEnvelope.Open(command, out _).Key, UnsafeByteOperations.UnsafeWrap(request));
        if (kind == CommandKind.Process) return WriteAsync(EtcdMethods.Process, answer => new(0, null, 0, answer.Result.Memory));
        if (kind == CommandKind.Append) return WriteJournalAsync(EtcdMethods.Append, message, cancellationToken);
        if (kind == CommandKind.DeleteEvents) return WriteJournalAsync(EtcdMethods.DeleteEvents, message, cancellationToken);
        if (kind == CommandKind.TrimEvents) return WriteJournalAsync(EtcdMethods.TrimEvents, message, cancellationToken);
        var method = kind switch
        {
            CommandKind.Put => s_put,
            CommandKind.DeleteRange => s_deleteRange,
            CommandKind.Txn => s_txn,
            CommandKind.LeaseGrant => s_grant,
            CommandKind.LeaseRevoke => s_revoke,
            _ => throw new NotSupportedException($"a client cannot send a command of the kind {kind}; use a node in this process"),
        };
        return WriteAsync(method, ReadAnswer);

        Task<CommandResult> WriteAsync<T>(Method<ByteString, T> write, Func<T, CommandResult> read)
            where T : class =>
            ReadAsync(
                _writes.CallAsync(
                    (node, options) => node.Calls.AsyncUnaryCall(write, null, options, message), key, timeout,
                    isNewMethod: false, cancellationToken),
                read, isWrite: true);
    }

    public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken)
    {
        var (kind, request) = Open(query);
        return kind switch
        {
            CommandKind.Range when consistency == Consistency.Serializable =>
                SendAsync(s_range, (byte[])[.. request.Span, .. s_serializable], cancellationToken),
            CommandKind.Range => SendAsync(s_range, request, cancellationToken),
            CommandKind.LeaseKeepAlive => KeepAliveAsync(request, cancellationToken),
            CommandKind.LeaseTimeToLive or CommandKind.LeaseKeys => TimeToLiveAsync(request, cancellationToken),
            CommandKind.Leases => SendAsync(s_leases, request, cancellationToken),
            _ => throw new NotSupportedException($"a client cannot send a query of the kind {kind}; use a node in this process"),
        };
    }

    public async IAsyncEnumerable<StoreChanges> WatchAsync(
        KeyInterval keys, long fromRevision, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var request = new WatchCreateRequest
        {
            Key = UnsafeByteOperations.UnsafeWrap(keys.Start),
            RangeEnd = UnsafeByteOperations.UnsafeWrap(keys.RangeEnd),
            StartRevision = fromRevision,
            PrevKv = true,
        };
        if (fromRevision == 0)
        {
            // Get the current revision, so that the watch can resume on another node even before the first event.
            var latest = new RangeRequest { Key = request.Key, RangeEnd = request.RangeEnd, CountOnly = true };
            var now = await QueryAsync(Command.Encode(CommandKind.Range, latest), Consistency.Linearizable, cancellationToken)
                .ConfigureAwait(false);
            request.StartRevision = QuorumStore.EnsureSuccess(now).Revision + 1;
        }

        await using var responses = new ResumedWatch(endpoints, Timeout.InfiniteTimeSpan)
            .ReadAsync(request, cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (await NextAsync(responses).ConfigureAwait(false))
        {
            foreach (var revision in responses.Current.Events.GroupBy(change => change.Kv.ModRevision))
                yield return new(revision.Key, [.. revision.Select(ToChange)]);
        }
    }

    private static (CommandKind Kind, ReadOnlyMemory<byte> Request) Open(ReadOnlyMemory<byte> command) =>
        Command.TryDecode(command, out var kind, out var request)
            ? (kind, request)
            : throw new ArgumentException("This is not a command of the key-value store.", nameof(command));

    private static async Task<bool> NextAsync(IAsyncEnumerator<WatchResponse> responses)
    {
        try
        {
            return await responses.MoveNextAsync().ConfigureAwait(false);
        }
        catch (CallFailedException e)
        {
            throw new QuorumException(QuorumError.Refused, $"{e.Address}: {e.Message}", e);
        }
    }

    private static StoreChange ToChange(Event change) =>
        new(change.Kv.Key.Memory, change.Type == Event.Types.EventType.Delete ? null : change.Kv.ToEntry(), change.PrevKv?.ToEntry());

    private static CommandResult NoSuchLease(long revision) => new((int)StatusCode.NotFound, EtcdErrors.NoSuchLease, revision, default);

    private Task<CommandResult> WriteJournalAsync(
        Method<JournalRequest, JournalResponse> method, ByteString batch, CancellationToken cancellationToken) => ReadAsync(
        _writes.CallAsync(
            (node, options) => node.Calls.AsyncUnaryCall(method, null, options, new() { Batch = batch }), key: default, timeout,
            isNewMethod: true, cancellationToken),
        answer => new(0, null, 0, answer.Refused.Memory), isWrite: true);

    private CommandResult ReadAnswer(ByteString answer)
    {
        var header = s_headerParser.ParseFrom(answer).Header ?? new();
        Volatile.Write(ref _term, (long)header.RaftTerm);
        return new(0, null, header.Revision, answer.Memory);
    }

    private Task<CommandResult> SendAsync(
        Method<ByteString, ByteString> method, ReadOnlyMemory<byte> request, CancellationToken cancellationToken) =>
        CallAsync(
            (node, options) => node.Calls.AsyncUnaryCall(method, null, options, UnsafeByteOperations.UnsafeWrap(request)),
            ReadAnswer, cancellationToken);

    private Task<CommandResult> KeepAliveAsync(ReadOnlyMemory<byte> request, CancellationToken cancellationToken)
    {
        var id = LeaseKeepAliveRequest.Parser.ParseFrom(request.Span).ID;
        return CallAsync(
            (node, options) => EtcdMethods.KeepAlive(node.Calls, id, options),
            renewed => renewed.TTL > 0
                ? new(0, null, renewed.Header.Revision, renewed.ToByteArray())
                : NoSuchLease(renewed.Header.Revision),
            cancellationToken);
    }

    private async Task<CommandResult> TimeToLiveAsync(ReadOnlyMemory<byte> request, CancellationToken cancellationToken)
    {
        var answer = await SendAsync(s_timeToLive, request, cancellationToken).ConfigureAwait(false);
        return LeaseTimeToLiveResponse.Parser.ParseFrom(answer.Payload.Span).TTL < 0 ? NoSuchLease(answer.Revision) : answer;
    }

    private Task<CommandResult> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, Func<T, CommandResult> read, CancellationToken cancellationToken) =>
        ReadAsync(endpoints.CallAsync(start, isWrite: false, timeout, cancellationToken), read, isWrite: false);

    private static async Task<CommandResult> ReadAsync<T>(Task<T> call, Func<T, CommandResult> read, bool isWrite)
    {
        try
        {
            return read(await call.ConfigureAwait(false));
        }
        catch (ObjectDisposedException e)
        {
            throw new QuorumException(QuorumError.Stopped, "the client was disposed", e);
        }
        catch (CallFailedException e) when (ToQuorumError(e, isWrite) is var error)
        {
            return error == QuorumError.Refused
                ? new((int)(e.Status?.StatusCode ?? StatusCode.Unknown), e.Message, 0, default)
                : throw new QuorumException(error, FormatMessage(error, e), e);
        }
    }

    private static QuorumError ToQuorumError(CallFailedException e, bool isWrite) => e switch
    {
        { Failure: CallFailure.NoQuorum } => QuorumError.NoLeader,
        { Message: "etcdserver: too many requests" } => QuorumError.Overloaded,
        { Status.Detail: EtcdErrors.NoSpace } => QuorumError.NoSpace,
        { Message: "etcdserver: request is too large" } => QuorumError.TooLarge,
        { Message: RetriedWrites.NeedsUpgrade } => QuorumError.UpgradeNeeded,
        { Failure: CallFailure.Refused or CallFailure.WrongEndpoint } => QuorumError.Refused,
        _ => isWrite ? QuorumError.OutcomeUnknown : QuorumError.TimedOut,
    };

    internal static string FormatMessage(QuorumError error, CallFailedException e) => error switch
    {
        QuorumError.NoLeader when e.IsTlsError => $"cannot connect: {e.Message}.",
        QuorumError.NoLeader when e.IsUnreachable =>
            $"cannot connect: {e.Message}. Check that the nodes are running, and check the endpoints of the client.",
        QuorumError.NoLeader when EtcdErrors.IsStarting(e.Message) => $"starting: {e.Message}",
        QuorumError.NoLeader when EtcdErrors.IsIndexDamaged(e.Message) => $"damaged index: {e.Message}.",
        QuorumError.NoLeader =>
            $"no quorum: {e.Message}. Check that a majority of the nodes is running, and check the endpoints of the client.",
        QuorumError.OutcomeUnknown => $"outcome unknown: {e.Address}: {e.Message.TrimEnd('.')}. The write may take effect, now or later.",
        _ => $"{e.Address}: {e.Message}",
    };
}
