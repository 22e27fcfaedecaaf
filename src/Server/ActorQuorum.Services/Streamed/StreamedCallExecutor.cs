using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Audit;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Metrics;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Streamed;

/// <summary>
/// Executes one call from a multiplexed <see cref="CallService"/> stream (Put, DeleteRange, Range or a journal append), with the same
/// result, metrics and logging as the corresponding unary method.
/// </summary>
internal sealed class StreamedCallExecutor(
    KeyValueService keys, ServerInstruments instruments, CallErrors errors, AuditLog audit, SlowRequestLogger slow)
{
    private readonly Dictionary<CommandKind, MethodMetrics> _metrics =
        new[] { CommandKind.Put, CommandKind.DeleteRange, CommandKind.Range, CommandKind.Append }.ToDictionary(kind => kind, CreateMetrics);

    /// <summary>
    /// Whether a call can be served on the stream, instead of being declined so that the client resends it as a unary call. The request
    /// must be small and valid (<c>Read</c> returns null for a valid one). A write must not ask for previous values, because the response
    /// could be too large and a write cannot be declined once it has run.
    /// </summary>
    public static bool CanServe(StreamedCall call) => call.Request.Length <= MemoryBudget.SmallBytes && call.Kind switch
    {
        (int)CommandKind.Put => PutFields.Read(call.Request.Memory, out var put) is null && !put.WantsPrevious,
        (int)CommandKind.DeleteRange => DeleteRangeFields.Read(call.Request.Memory, out var delete) is null && !delete.WantsPrevious,
        (int)CommandKind.Range => true,
        (int)CommandKind.Append => JournalCommands.ReadKeyLayout(CommandKind.Append, call.Request.Memory) is not null,
        _ => false,
    };

    /// <summary>Executes a call. It never throws, because every error is returned in the response.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<StreamedAnswer> ExecuteAsync(
        StreamedCall call, Caller caller, StreamClient client, CancellationToken cancellationToken)
    {
        var startedAt = Scheduler.Time.GetTimestamp();
        var kind = (CommandKind)call.Kind;
        StreamedAnswer streamedResponse;
        try
        {
            streamedResponse = ToResponse(
                kind, await keys.SendAsync(Prepare(kind, call, caller) with { Requester = client }, cancellationToken));
        }
        catch (Exception error)
        {
            // The client gets every error as a status.
            streamedResponse = ToResponse(errors.ToRpcException(error, CallService.Method, GetInterruption(error, call, startedAt)));
        }

        streamedResponse.Id = call.Id;
        if (streamedResponse.IsDeclined) return streamedResponse;
        var metrics = _metrics[kind];
        instruments.RecordStart(metrics);
        instruments.RecordCall(ServerInstruments.Grpc, metrics.Method.FullName, (StatusCode)streamedResponse.Code, startedAt);
        Record(call, streamedResponse, caller.User, client, Scheduler.Time.GetElapsedTime(startedAt));
        return streamedResponse;
    }

    private static MethodMetrics CreateMetrics(CommandKind kind)
    {
        var service = kind == CommandKind.Append ? "actorquorum.v1.Writes" : "etcdserverpb.KV";
        var bytes = Marshallers.Create<byte[]>(static message => message, static message => message);
        return new(new Method<byte[], byte[]>(MethodType.Unary, service, kind.ToString(), bytes, bytes));
    }

    private static StreamedAnswer ToResponse(RpcException error) => new()
    {
        Code = (int)error.StatusCode,
        Error = error.Status.Detail,
        Reason = ByteString.CopyFrom(error.Trailers.GetValueBytes(EtcdErrors.ReasonTrailer) ?? []),
    };

    private static Interruption GetInterruption(Exception error, StreamedCall call, long startedAt)
    {
        if (error is not OperationCanceledException) return Interruption.None;

        // A timer can fire a little early.
        var isLate = call.TimeoutMs > 0 && Scheduler.Time.GetElapsedTime(startedAt).TotalMilliseconds >= call.TimeoutMs - 20;
        return isLate ? Interruption.ByDeadline : Interruption.ByClient;
    }

    private void Record(StreamedCall call, StreamedAnswer streamedResponse, string? user, StreamClient client, TimeSpan total)
    {
        var (kind, code) = ((CommandKind)call.Kind, (StatusCode)streamedResponse.Code);
        var isDenied = AuditLog.IsDenial(code, streamedResponse.Error);
        var isSlow = slow.ShouldLog(total, Math.Max(call.Request.Length, streamedResponse.Response.Length));
        if (!isDenied && !isSlow) return;
        var (method, range) = (_metrics[kind].Method.FullName, LogText.DescribeKeys(kind, call.Request.Memory));
        if (isDenied) audit.OnDenied(method, range, user, client.Address);
        if (!isSlow) return;
        slow.Write(new(method, range, user, client.Address, code, total)
        {
            RequestBytes = call.Request.Length, ResponseBytes = streamedResponse.Response.Length,
        });
    }

    private PreparedRequest Prepare(CommandKind kind, StreamedCall call, in Caller caller)
    {
        var request = kind == CommandKind.Append
            ? new(Command.Encode(kind, call.Request.Span, caller), Read: null, IsJson: false)
            : keys.Prepare(kind, RequestBuffer.Create(new(call.Request.Memory)), caller);
        return request.Read is not null || call.Number.IsEmpty
            ? request
            : request with
            {
                Bytes = WriteMetadata.AddNumber(request.Bytes, call.Number.Span),
                MaxWait = call.TimeoutMs > 0 ? ClientWrites.GetMaxWait(TimeSpan.FromMilliseconds(call.TimeoutMs)) : null,
            };
    }

    private StreamedAnswer ToResponse(CommandKind kind, CommandResult result)
    {
        // Decline, so that the client resends the call with the unary method. That method can wait for memory and send a large response in
        // pieces. It also handles a "no user" error that arose because this node did not know yet that authentication is enabled.
        var isTooLarge = result.Payload.Length > MemoryBudget.SmallBytes || result.Error == Rejection.NoMemory.Error;
        if ((kind == CommandKind.Range && isTooLarge) || result.ErrorCode == ErrorCode.NoUser) return new() { IsDeclined = true };
        if (!result.IsSuccess) return new() { Code = result.Code, Error = result.Error };
        if (kind == CommandKind.Append)
            return new() { Response = new JournalResponse { Refused = UnsafeByteOperations.UnsafeWrap(result.Payload) }.ToByteString() };
        var header = keys.CreateHeader(result);
        var response = new byte[header.FieldSize + result.Payload.Length];
        header.WriteField(response.AsSpan(0, header.FieldSize));
        result.Payload.Span.CopyTo(response.AsSpan(header.FieldSize));
        return new() { Response = UnsafeByteOperations.UnsafeWrap(response) };
    }
}
