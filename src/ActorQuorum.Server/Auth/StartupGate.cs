using ActorQuorum.Node;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Tracks whether a node is still starting: it has not had a leader yet, or has not reapplied the changes to users in its log. etcd
/// serves nobody during that time, so its clients do not expect final errors from such a node.
/// </summary>
internal sealed class StartupGate : IDisposable
{
    /// <summary>How long a call waits for the start. It is short, because another node may be able to serve the client.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_checkPeriod = TimeSpan.FromMilliseconds(50);

    private readonly IQuorumNode _node;
    private readonly IServedNode? _auth;
    private readonly TimeProvider _time;
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ITimer? _timer;

    public StartupGate(IQuorumNode node, TimeProvider time)
    {
        (_node, _auth, _time) = (node, IServedNode.Of(node), time);
        if (HasStarted()) return;
        _timer = time.CreateTimer(_ => CheckLater(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        CheckLater();
    }

    /// <summary>The log is checked every time, because a node can restart while its server keeps running.</summary>
    public bool IsStarting => !HasStarted() || IsReplaying;

    /// <summary>Whether the log has changes to users or roles that the node has not reapplied yet.</summary>
    public bool IsReplaying => _auth is { IsReplayingAuth: true };

    /// <summary>Waits until the node has started, but at most for <see cref="MaxWait"/>.</summary>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        await _started.Task.WaitAsync(MaxWait, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
    }

    public void Dispose() => _timer?.Dispose();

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
