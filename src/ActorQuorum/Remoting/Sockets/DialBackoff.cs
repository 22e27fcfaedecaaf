using Akka.Actor;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Exponential backoff for connection attempts. Akka would retry immediately, and each attempt creates several actors and
/// exceptions.
/// </summary>
internal sealed class DialBackoff(TimeProvider time)
{
    /// <summary>This delay plus the connection timeout must be shorter than Akka's handshake timeout.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan s_firstDelay = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly Dictionary<Address, (TimeSpan Delay, long FailedAt)> _failures = [];
    private TaskCompletionSource _reset = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Waits until the next attempt is due, or until <see cref="Reset"/> is called.</summary>
    public async Task WaitAsync(Address address, CancellationToken cancellationToken)
    {
        Task reset;
        TimeSpan remaining;
        lock (_gate)
        {
            if (!_failures.TryGetValue(address, out var last)) return;
            remaining = last.Delay - time.GetElapsedTime(last.FailedAt);
            reset = _reset.Task;
        }

        if (remaining <= TimeSpan.Zero) return;
        await reset.WaitAsync(remaining, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void OnFailed(Address address)
    {
        lock (_gate)
        {
            var delay = _failures.TryGetValue(address, out var last) ? last.Delay * 2 : s_firstDelay;
            _failures[address] = (delay < MaxDelay ? delay : MaxDelay, time.GetTimestamp());
        }
    }

    public void OnConnected(Address address)
    {
        lock (_gate) _failures.Remove(address);
    }

    /// <summary>Cancels all delays. Called for each inbound connection, which may mean that an unreachable member is back.</summary>
    public void Reset()
    {
        lock (_gate)
        {
            if (_failures.Count == 0) return;
            _failures.Clear();
            _reset.SetResult();
            _reset = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }
}
