using System.Diagnostics;
using ActorQuorum.AkkaHosting.Leases;
using ActorQuorum.Locks;
using Akka.Actor;
using Akka.Coordination;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// An Akka.Coordination lease backed by the quorum. Register it with <c>WithQuorumLease</c>. The split-brain resolver, cluster
/// singletons and cluster sharding then create it by name.
/// </summary>
/// <remarks>
/// The owner is the actor system instance, not its address. A process that restarts on the same port must therefore wait until its
/// old leases expire.
/// </remarks>
#pragma warning disable CA1001 // Akka.Coordination does not dispose leases, and the fields hold only memory.
public sealed class QuorumLease : Lease
#pragma warning restore CA1001
{
    // Actors pipe the result of Acquire to themselves. This delay keeps a loss notification from overtaking that result.
    private static readonly TimeSpan s_resultFirst = TimeSpan.FromMilliseconds(100);

    private readonly ExtendedActorSystem _system;
    private readonly string _lock;
    private readonly SemaphoreSlim _turn = new(1);
    private CancellationTokenSource _release = new();
    private Action<Exception> _onLost = static _ => { };
    private long _acquiredAt;
    private volatile QuorumLock? _held;

    /// <summary>Creates the lease. Akka.Coordination calls this.</summary>
    /// <param name="settings">The name, the owner and the time limits.</param>
    /// <param name="system">The actor system that owns the lease.</param>
    public QuorumLease(LeaseSettings settings, ExtendedActorSystem system)
        : base(settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        _system = system;

        // Escape slashes, because lease names contain actor paths and a lock named "a/b" would also block the lock "a".
        _lock = settings.LeaseName.Replace("%", "%25", StringComparison.Ordinal).Replace("/", "%2F", StringComparison.Ordinal);
    }

    /// <inheritdoc/>
    public override Task<bool> Acquire() => Acquire(static _ => { });

    /// <summary>
    /// Acquires the lease, or returns true if this instance already holds it. The request is retried while the quorum elects a leader.
    /// If the current holder has stopped renewing the lease, the request waits until the lease expires.
    /// </summary>
    /// <param name="leaseLostCallback">Called if the lease is lost later. It is not called when the lease is released.</param>
    /// <returns>
    /// True if this instance holds the lease. False if another owner holds it, or if <see cref="Release"/> was called in the meantime.
    /// </returns>
    /// <exception cref="LeaseException">The quorum did not answer in time. The lease is not held.</exception>
    public override Task<bool> Acquire(Action<Exception> leaseLostCallback)
    {
        var release = Volatile.Read(ref _release).Token;

        // Join the queue synchronously, so that requests run in call order.
        var turn = _turn.WaitAsync();

        // Some actors block their thread while they wait for a lease, so this work must not depend on the caller's thread.
        return Task.Run(() => AcquireAsync(leaseLostCallback, turn, release));
    }

    /// <summary>Releases the lease and cancels any pending attempt by this instance to acquire it.</summary>
    /// <returns>Always true. Other owners can now acquire the lease.</returns>
    /// <exception cref="LeaseException">
    /// The quorum did not answer in time. The lease is released once the quorum answers, or else it expires.
    /// </exception>
    public override Task<bool> Release()
    {
        var release = Interlocked.Exchange(ref _release, new());
        var turn = _turn.WaitAsync();
        return Task.Run(() => ReleaseAsync(release, turn));
    }

    /// <inheritdoc/>
    public override bool CheckLease() => _held is { IsHeld: true };

    private async Task<bool> AcquireAsync(Action<Exception> onLost, Task turn, CancellationToken release)
    {
        await turn.ConfigureAwait(false);
        try
        {
            if (release.IsCancellationRequested) return false;
            if (!CheckLease())
            {
                var locks = SystemLocks.Of(_system, Settings.TimeoutSettings.HeartbeatTimeout);
                var request = new LeaseRequest(locks, _lock, Settings.TimeoutSettings.OperationTimeout, _system.Log);
                var held = await request.RunAsync(release).ConfigureAwait(false);
                if (held is null) return false;
                _held = held;
                held.Lost.UnsafeRegister(_ => _ = ReportLossAsync(held), null);
            }

            (_onLost, _acquiredAt) = (onLost, Stopwatch.GetTimestamp());
            return true;
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task ReportLossAsync(QuorumLock lost)
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        var (isOurs, onLost, pause) = (_held == lost, _onLost, s_resultFirst - Stopwatch.GetElapsedTime(_acquiredAt));
        _turn.Release();
        if (!isOurs) return;
        if (pause > TimeSpan.Zero) await Task.Delay(pause).ConfigureAwait(false);
        onLost(new LeaseException($"the lease {Settings.LeaseName} was lost, because the quorum did not renew it in time"));
    }

    private async Task<bool> ReleaseAsync(CancellationTokenSource release, Task turn)
    {
        await release.CancelAsync().ConfigureAwait(false);
        await turn.ConfigureAwait(false);
        try
        {
            var held = _held;
            _held = null;
            if (held is null) return true;
            using var timeout = new CancellationTokenSource(Settings.TimeoutSettings.OperationTimeout);
            await held.ReleaseAsync(timeout.Token).ConfigureAwait(false);
            return true;
        }
        catch (Exception error) when (error is QuorumException or OperationCanceledException)
        {
            throw new LeaseTimeoutException($"the quorum did not answer, so the lease {Settings.LeaseName} will be released later", error);
        }
        finally
        {
            _turn.Release();
        }
    }
}
