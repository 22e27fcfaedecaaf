using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Handling;
using Grpc.Core;

namespace ActorQuorum.Server.Streamed;

/// <summary>
/// Multiplexes many small calls from ActorQuorum's client over one bidirectional gRPC stream (calls.proto), which avoids the cost of an
/// HTTP/2 stream per call. It handles only the normal case: when the node is starting, stopping or drained, or the client must log in, it
/// closes the stream, and the client falls back to unary calls.
/// </summary>
internal sealed class CallService(
    StreamedCallExecutor calls, CallAccess access, StartupGate startup, DrainGate drainGate, MemoryBudget budget, SlowClientGuard clients,
    CancellationToken stopping) : Etcd.Wire.Calls.CallsBase
{
    public const string Method = "/actorquorum.v1.Calls/Exchange";

    private static readonly WriteOptions s_bufferHint = new(WriteFlags.BufferHint);

    public override async Task Exchange(
        IAsyncStreamReader<CallBatch> requestStream, IServerStreamWriter<AnswerBatch> responseStream, ServerCallContext context)
    {
        var call = ClientCall.Of(context);
        if (FindCaller(call) is null) return;
        var inFlight = new InFlightCalls(calls, budget, new(call.Client));
        using var reads = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, stopping);
        using var abort = context.CancellationToken.UnsafeRegister(static inFlight => ((InFlightCalls)inFlight!).Abandon(), inFlight);

        // Do not flow the execution context, because actors may run on the reader's thread and must not inherit this request's trace and
        // log scopes.
        Task reading;
        using (ExecutionContext.SuppressFlow())
            reading = Scheduler.Run(() => ReadAsync(requestStream, inFlight, call, reads.Token));
        responseStream.WriteOptions = s_bufferHint;
        try
        {
            // The first batch is empty, and tells the client that the stream is ready.
            for (var batch = new AnswerBatch(); batch is not null; batch = await inFlight.TakeResponsesAsync())
            {
                foreach (var piece in Split(batch, SlowClientGuard.PieceBytes))
                {
                    await responseStream.WriteAsync(piece);
                    if (!await clients.WriteAsync(call, rest: default)) return;
                }
            }
        }
        finally
        {
            inFlight.Abandon();
            await reads.SignalAsync();
            await reading.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }

        await reading;
    }

    /// <summary>
    /// Splits a batch of responses into messages of about <paramref name="pieceBytes"/>, because <see cref="SlowClientGuard"/> allows the
    /// same time for each message regardless of its size.
    /// </summary>
    public static IEnumerable<AnswerBatch> Split(AnswerBatch batch, int pieceBytes)
    {
        var piece = new AnswerBatch();
        var sizeBytes = 0;
        foreach (var response in batch.Answers)
        {
            if (sizeBytes >= pieceBytes)
            {
                yield return piece;
                piece = new();
                sizeBytes = 0;
            }

            piece.Answers.Add(response);
            sizeBytes += response.CalculateSize();
        }

        piece.IgnoresFrom = batch.IgnoresFrom;
        yield return piece;
    }

    private static void Start(CallBatch calls, InFlightCalls inFlight, in Caller caller)
    {
        using var batch = ThreadBatch.Begin();
        foreach (var call in calls.Calls) inFlight.Start(call, caller);
        foreach (var id in calls.Cancelled) inFlight.Cancel(id);
    }

    private async Task ReadAsync(IAsyncStreamReader<CallBatch> requests, InFlightCalls inFlight, ClientCall call, CancellationToken stop)
    {
        try
        {
            while (await requests.MoveNext(stop) && FindCaller(call) is { } caller)
                Start(requests.Current, inFlight, caller);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The node is stopping, or the stream has ended.
        }
        catch
        {
            inFlight.Abandon();
            throw;
        }
        finally
        {
            inFlight.Close();
        }
    }

    /// <summary>Returns the caller's identity, or null if the stream must close so that the client falls back to unary calls.</summary>
    private Caller? FindCaller(ClientCall call) =>
        stopping.IsCancellationRequested || startup.IsStarting || access.NeedsLogin(call) || access.Cluster.ShouldReject(call)
        || drainGate.IsClosedTo(call)
            ? null
            : access.GetCaller(call);
}
