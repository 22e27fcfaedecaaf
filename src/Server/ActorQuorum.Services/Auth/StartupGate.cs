using ActorQuorum.Node;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Errors;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Tracks whether a node is still starting, and delays client calls until it is ready. A node is starting until it has caught up with a
/// leader, and has reapplied the user and role changes in its log. etcd serves no clients during that time, so its clients do not expect
/// final errors from such a node.
/// </summary>
internal sealed class StartupGate : IDisposable
{
    /// <summary>
    /// How long a call that requires a leader waits for the first one. It is short, because another node may be able to serve the client.
    /// </summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_checkPeriod = TimeSpan.FromMilliseconds(50);

    private readonly IQuorumNode _node;
    private readonly IServedNode? _served;
    private readonly TimeProvider _time;
    private readonly TaskCompletionSource _hadLeader = new(Scheduler.ContinueLater);
    private readonly ITimer? _timer;

    public StartupGate(IQuorumNode node, TimeProvider time)
    {
        (_node, _served, _time) = (node, IServedNode.Of(node), time);
        if (HasHadLeader()) return;
        _timer = time.CreateTimer(_ => CheckLater(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        CheckLater();
    }

    /// <summary>
    /// Whether the node is starting. This can become true again, because a node can restart and replay its log while its server keeps
    /// running.
    /// </summary>
    public bool IsStarting => !HasHadLeader() || IsBehind;

    /// <summary>Whether the node's keys or users may be older than those that it served before its start.</summary>
    public bool IsBehind => _served is { HasCaughtUp: false } or { IsReplayingAuth: true };

    /// <summary>A description of the startup work that is still in progress, such as replaying the log, or null if there is none.</summary>
    public string? Progress => _served?.Starting;

    /// <summary>
    /// Makes a linearizable read, after which the node has the cluster's current keys and users. The wait ends before the client's
    /// deadline, so that the client receives an error that gives the reason and says that a write had no effect.
    /// </summary>
    /// <exception cref="RpcException">The node has not caught up in time.</exception>
    public async Task CatchUpAsync(ServerCallContext call, bool isStream)
    {
        const double ShareOfDeadline = 0.75;

        // The node limits the read to its request timeout. The upper bound here only keeps a distant deadline within a timer's range.
        var seconds = Math.Clamp((call.Deadline - Scheduler.UtcNow).TotalSeconds * ShareOfDeadline, 0, TimeSpan.SecondsPerDay);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(seconds), _time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, call.CancellationToken);
        try
        {
            await _node.QueryAsync(ReadProbe.Barrier, Consistency.Linearizable, ended.Token);
        }
        catch (OperationCanceledException) when (!call.CancellationToken.IsCancellationRequested)
        {
            throw CreateRejection(isStream, "this member has not caught up with a leader since its start");
        }
        catch (QuorumException error) when (error.Error is QuorumError.NoLeader or QuorumError.LeaderUnreachable or QuorumError.TimedOut)
        {
            throw CreateRejection(isStream, error.Message);
        }
    }

    /// <summary>Waits until the node has had a leader, but at most for <see cref="MaxWait"/>.</summary>
    public async Task WaitForLeaderAsync(CancellationToken cancellationToken)
    {
        await _hadLeader.Task.WaitAsync(MaxWait, _time, cancellationToken).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
    }

    public void Dispose() => _timer?.Dispose();

    private RpcException CreateRejection(bool isStream, string reason)
    {
        if (Progress is { } progress) return ErrorTable.TryAgain(progress).ToException();
        return (isStream ? StartupRejections.Starting : ErrorTable.NoLeader).WithReason(reason);
    }

    private bool HasHadLeader()
    {
        if (_hadLeader.Task.IsCompleted) return true;

        // The node may have had a leader, and lost it again, before this server was created.
        if (!_node.Status.Leader.IsNone || _served?.View?.HasCaughtUp == true) _hadLeader.TrySetResult();
        return _hadLeader.Task.IsCompleted;
    }

    private void CheckLater()
    {
        if (!HasHadLeader()) _timer!.Change(s_checkPeriod, Timeout.InfiniteTimeSpan);
    }
}
