using ActorQuorum.Client.Transport;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Tests.Clients;

/// <summary>An address with fake nodes behind it. Each new connection reaches the next node.</summary>
internal sealed class FakeChannel(List<FakeServer> nodes, ClusterHeaderSource marks) : CallInvoker, IChannel
{
    private int _connection;

    public CallInvoker Calls => this;

    public bool HasEverConnected => true;

    public bool IsOpening => false;

    public long ReceivedBytes => 0;

    public bool IsDisposed { get; private set; }

    public int Started { get; private set; }

    public int Reconnects => _connection;

    public void Reconnect() => _connection++;

    public void Dispose() => IsDisposed = true;

    public void CallWithoutPool(UrgentCall call) => call.Done(null);

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        Started++;
        var call = new FakeCall(method.Name, request as ByteString ?? ByteString.Empty, options.Headers ?? [], options.CancellationToken)
        {
            IsQuorumCheck = request is MemberListRequest { Linearizable: true },
        };
        var answer = AnswerAsync<TResponse>(call, options.Deadline!.Value - Scheduler.UtcNow);
        return new(answer, call.ResponseHeaders.Task, () => Status.DefaultSuccess, () => [], () => { });
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) =>
        (AsyncDuplexStreamingCall<TRequest, TResponse>)(object)new FakeCallStream(nodes[_connection % nodes.Count]).Open();

    private async Task<T> AnswerAsync<T>(FakeCall call, TimeSpan timeout)
    {
        using var late = new CancellationTokenSource(timeout, Scheduler.Time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(late.Token, call.Ended);
        try
        {
            var mark = call.Headers.GetValue(ClusterFingerprint.Header) ?? marks();
            return (T)await nodes[_connection % nodes.Count].AnswerAsync(call with { Ended = ended.Token }, mark);
        }
        catch (OperationCanceledException)
        {
            throw new RpcException(new(late.IsCancellationRequested ? StatusCode.DeadlineExceeded : StatusCode.Cancelled, "ended"));
        }
    }
}
