using ActorQuorum.Node;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Operations;
using Grpc.Core;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Tracks whether a node is still starting, and delays client calls until it is ready. A node is starting until it has seen a leader and
/// has reapplied the user and role changes in its log. etcd serves no clients during that time, so its clients do not expect final errors
/// from such a node.
/// </summary>
internal sealed class StartupGate : IDisposable
{
    /// <summary>How long a call waits for the start. It is short, because another node may be able to serve the client.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_checkPeriod = TimeSpan.FromMilliseconds(50);

    private readonly IQuorumNode _node;
    private readonly IServedNode? _served;
    private readonly TimeSpan _requestTimeout;
    private readonly TimeProvider _time;
    private readonly TaskCompletionSource _started = new(Scheduler.ContinueLater);
    private readonly ITimer? _timer;

    public StartupGate(IQuorumNode node, TimeSpan requestTimeout, TimeProvider time)
    {
        (_node, _served, _requestTimeout, _time) = (node, IServedNode.Of(node), requestTimeout, time);
        if (HasStarted()) return;
        _timer = time.CreateTimer(_ => CheckLater(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        CheckLater();
    }

    /// <summary>
    /// Whether the node is starting. This can become true again, because a node can restart and replay its log while its server keeps
    /// running.
    /// </summary>
    public bool IsStarting => !HasStarted() || IsReplaying;

    /// <summary>Whether the log has changes to users or roles that the node has not reapplied yet.</summary>
    public bool IsReplaying => _served is { IsReplayingAuth: true };

    /// <inheritdoc cref="IServedNode.Starting"/>
    /// <summary>A description of the startup work that is still in progress, such as replaying the log, or null if there is none.</summary>
    public string? Progress => _served?.Starting;

    /// <summary>
    /// Delays a data call (on keys, leases or locks), other than a serializable read, while the node reports startup
    /// <see cref="Progress"/>. The wait ends before the client's deadline, so that the client receives an error that gives the reason and
    /// says that a write had no effect.
    /// </summary>
    /// <exception cref="RpcException">The node is still starting.</exception>
    public async Task WaitForReplayAsync(object request, ServerCallContext call)
    {
        const double ShareOfDeadline = 0.75;
        if (!CallAccess.IsDataCall(call.Method) || IsSerializableRead(request, call.Method)) return;
        var startedAt = _time.GetTimestamp();
        var timeLeft = (call.Deadline - Scheduler.UtcNow) * ShareOfDeadline;
        while (Progress is { } progress)
        {
            var waited = _time.GetElapsedTime(startedAt) + s_checkPeriod;
            if (waited >= timeLeft || waited >= _requestTimeout) throw ErrorTable.Starting(progress).ToException();
            await Task.Delay(s_checkPeriod, _time, call.CancellationToken);
        }
    }

    /// <summary>Waits until the node has started, but at most for <see cref="MaxWait"/>.</summary>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        await _started.Task.WaitAsync(MaxWait, _time, cancellationToken).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
    }

    public void Dispose() => _timer?.Dispose();

    private static bool IsSerializableRead(object request, string method) =>
        method == "/etcdserverpb.KV/Range" && request is byte[] message
        && RangeFields.Read(RequestBuffer.GetMessage(message), out var range) is null && range.IsSerializable;

    private bool HasStarted()
    {
        if (!_started.Task.IsCompleted && !_node.Status.Leader.IsNone && !IsReplaying) _started.TrySetResult();
        return _started.Task.IsCompleted;
    }

    private void CheckLater()
    {
        if (!HasStarted()) _timer!.Change(s_checkPeriod, Timeout.InfiniteTimeSpan);
    }
}
