using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client.Streamed;

/// <summary>
/// One call in flight on a <see cref="CallStream"/>. Its task completes when the call has ended or has become late, and never faults, so a
/// caller needs no timer of its own to notice a hung node. The stream's lock guards all changes.
/// </summary>
internal sealed class PendingCall(CallStream stream, StreamedCall message, DateTime startedAt, DateTime deadline)
    : TaskCompletionSource, IThreadPoolWorkItem
{
    private TaskCompletionSource? _lateCompletion;
    private RpcException? _error;
    private volatile ByteString? _response;

    public StreamedCall Message => message;

    public DateTime StartedAt => startedAt;

    public DateTime Deadline => deadline;

    public bool HasEnded { get; private set; }

    public bool IsLate => _lateCompletion is not null;

    /// <summary>The response, if the call has succeeded.</summary>
    public ByteString? Response => _response;

    public CancellationTokenRegistration CancelWith(CancellationToken token) =>
        token.UnsafeRegister(static call => ((PendingCall)call!).Cancel(), this);

    /// <summary>
    /// Returns the response or throws, as a unary call would. Returns null if the call was declined without effect, and must be sent as a
    /// unary call.
    /// </summary>
    public async Task<ByteString?> WaitForEndAsync(CancellationToken cancellationToken)
    {
        using var registration = CancelWith(cancellationToken);
        await Task.AnyContext();
        if (_lateCompletion is { } end) await end.Task.AnyContext();
        return _error is null ? _response : throw _error;
    }

    /// <summary>
    /// Wakes the caller of a slow call, so that it can check the node's health. <see cref="WaitForEndAsync"/> still delivers the response.
    /// </summary>
    public void MarkLate()
    {
        _lateCompletion = new(Scheduler.ContinueLater);
        Resume();
    }

    /// <summary>
    /// Completes the call, unless it has already ended. Passing neither a response nor an error means that the call was declined.
    /// </summary>
    public void End(ByteString? response, RpcException? error)
    {
        if (HasEnded) return;
        HasEnded = true;
        _error = error;
        _response = response;
        if (_lateCompletion is { } end) end.SetResult();
        else Resume();
    }

    /// <summary>Runs the caller's continuation. That code may block, so each call is a separate work item.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        stream.OnCallerResumed();
        SetResult();
    }

    private void Resume()
    {
        stream.OnCallerWoken();
        Scheduler.Queue(this);
    }

    private void Cancel() => stream.Abandon(this, Status.DefaultCancelled);
}
