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
/// Serves many small calls over one stream (calls.proto). It handles only the ordinary case. Whenever a unary call would wait for the
/// node's start or be refused a login, the stream ends, and the client sends its calls one by one.
/// </summary>
internal sealed class CallService(
    StreamedCalls calls, CallAccess access, StartupGate startup, WithdrawalGate withdrawal, MemoryBudget budget, SlowClientGuard clients,
    CancellationToken stopping) : Etcd.Wire.Calls.CallsBase
{
    public const string Method = "/actorquorum.v1.Calls/Exchange";

    private static readonly WriteOptions s_bufferHint = new(WriteFlags.BufferHint);

    public override async Task Exchange(
        IAsyncStreamReader<CallBatch> requestStream, IServerStreamWriter<AnswerBatch> responseStream, ServerCallContext context)
    {
        var call = ClientCall.Of(context);
        if (FindCaller(call) is null) return;
        var open = new OpenCalls(calls, budget, new(call.Client));
        using var reads = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, stopping);
        using var abort = context.CancellationToken.UnsafeRegister(static open => ((OpenCalls)open!).Abandon(), open);

        // The reader lends its thread to the actors, which must not see this request's trace and log scopes.
        Task reading;
        using (ExecutionContext.SuppressFlow())
            reading = Scheduler.Run(() => ReadAsync(requestStream, open, call, reads.Token));
        responseStream.WriteOptions = s_bufferHint;
        try
        {
            for (var batch = new AnswerBatch(); batch is not null; batch = await open.TakeAnswersAsync())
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
            open.Abandon();
            await reads.SignalAsync();
            await reading.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }

        await reading;
    }

    /// <summary>Splits the answers, because the <see cref="SlowClientGuard"/> gives a client the same time for each message.</summary>
    public static IEnumerable<AnswerBatch> Split(AnswerBatch batch, int pieceBytes)
    {
        var piece = new AnswerBatch();
        var sizeBytes = 0;
        foreach (var answer in batch.Answers)
        {
            if (sizeBytes >= pieceBytes)
            {
                yield return piece;
                piece = new();
                sizeBytes = 0;
            }

            piece.Answers.Add(answer);
            sizeBytes += answer.CalculateSize();
        }

        piece.IgnoresFrom = batch.IgnoresFrom;
        yield return piece;
    }

    private static void Start(CallBatch calls, OpenCalls open, in Caller caller)
    {
        using var batch = ThreadBatch.Begin();
        foreach (var call in calls.Calls) open.Start(call, caller);
        foreach (var id in calls.Cancelled) open.Cancel(id);
    }

    private async Task ReadAsync(IAsyncStreamReader<CallBatch> requests, OpenCalls open, ClientCall call, CancellationToken stop)
    {
        try
        {
            while (await requests.MoveNext(stop) && FindCaller(call) is { } caller)
                Start(requests.Current, open, caller);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The node is stopping, or the stream has ended.
        }
        catch
        {
            open.Abandon();
            throw;
        }
        finally
        {
            open.Close();
        }
    }

    /// <summary>Returns null if the stream must end.</summary>
    private Caller? FindCaller(ClientCall call) =>
        stopping.IsCancellationRequested || startup.IsStarting || startup.Progress is not null || access.NeedsLogin(call)
        || access.Cluster.ShouldReject(call) || withdrawal.IsClosed
            ? null
            : access.GetCaller(call);
}
