using ActorQuorum.AkkaHosting.Gates;
using ActorQuorum.AkkaHosting.Leases;
using ActorQuorum.AkkaHosting.Membership;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using Akka.Actor;
using Akka.Coordination;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// An Akka.Coordination lease backed by ActorQuorum. Register it with <c>WithQuorumLease</c>. The split-brain resolver, cluster singletons
/// and cluster sharding then create it by name.
/// </summary>
/// <remarks>
/// The owner is the actor system instance, not its address. A process that restarts on the same port must therefore wait until its old
/// leases expire. The lease of the split-brain resolver also records the unreachable members in the store, and is never granted to a member
/// that has been recorded there (docs/reference/akka-cluster.md).
/// </remarks>
#pragma warning disable CA1001 // Akka.Coordination does not dispose leases, and the fields hold only memory.
public sealed class QuorumLease : Lease
#pragma warning restore CA1001
{
    // Actors pipe the result of Acquire to themselves. This delay keeps a loss notification from overtaking that result.
    private static readonly TimeSpan s_lossNotificationDelay = TimeSpan.FromMilliseconds(100);

    private readonly ExtendedActorSystem _system;
    private readonly string _lockName;

    /// <summary>Records which members the split-brain resolver downs. Null unless this is the resolver's lease.</summary>
    private readonly ResolverDecision? _decision;
    private readonly TimeProvider _time = Scheduler.Time;
    private readonly SemaphoreSlim _mutex = new(1);

    /// <summary>Cancelled and replaced by each <see cref="Release"/>, which ends the acquisitions that were requested before it.</summary>
    private CancellationTokenSource _release = new();
    private Action<Exception> _onLost = static _ => { };
    private long _acquiredAt;
    private volatile QuorumLock? _heldLock;

    /// <summary>Stops the owner's singleton or shard entities from processing messages once the lease is lost.</summary>
    private LeaseGate? _messageGate;

    /// <summary>Creates the lease. Akka.Coordination calls this.</summary>
    /// <param name="settings">The name, the owner and the time limits.</param>
    /// <param name="system">The actor system that owns the lease.</param>
    public QuorumLease(LeaseSettings settings, ExtendedActorSystem system)
        : base(settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        _system = system;
        _lockName = ResolverSettings.GetLockName(settings.LeaseName);
        if (settings.LeaseName == ResolverSettings.FindLeaseName(system))
            _decision = new(ClusterMembership.For(system), settings.TimeoutSettings.OperationTimeout);
    }

    /// <summary>The lock that was last acquired, or null after a release.</summary>
    internal QuorumLock? HeldLock => _heldLock;

    /// <inheritdoc/>
    public override Task<bool> Acquire() => Acquire(static _ => { });

    /// <summary>
    /// Acquires the lease, or returns true if this instance already holds it. The request is retried while ActorQuorum elects a leader. If
    /// the current holder has stopped renewing the lease, the request waits until the lease expires.
    /// </summary>
    /// <param name="leaseLostCallback">Called if the lease is lost later. It is not called when the lease is released.</param>
    /// <returns>
    /// True if this instance holds the lease. False if another owner holds it, or if <see cref="Release"/> was called in the meantime.
    /// </returns>
    /// <exception cref="LeaseException">ActorQuorum did not respond in time, or its store is full. The lease is not held.</exception>
    public override Task<bool> Acquire(Action<Exception> leaseLostCallback) => Acquire(leaseLostCallback, LeaseGate.FindOwner());

    /// <summary>Acquires the lease. The descendants of <paramref name="owner"/> handle messages only while it is held.</summary>
    internal Task<bool> Acquire(Action<Exception> leaseLostCallback, ActorCell? owner)
    {
        var release = Volatile.Read(ref _release).Token;

        // Start waiting for the semaphore on this thread, so that Acquire and Release calls run in the order in which they were made.
        var mutexEntered = _mutex.WaitAsync();

        // Some actors block their thread while they wait for a lease, so this work must not depend on the caller's thread.
        return Scheduler.Run(() => AcquireAsync(leaseLostCallback, owner, mutexEntered, release));
    }

    /// <summary>Releases the lease and cancels any pending attempt by this instance to acquire it.</summary>
    /// <returns>Always true. Other owners can now acquire the lease.</returns>
    /// <exception cref="LeaseException">
    /// ActorQuorum did not respond in time. The lease is released once ActorQuorum responds, or else it expires.
    /// </exception>
    public override Task<bool> Release()
    {
        var release = Interlocked.Exchange(ref _release, new());
        var mutexEntered = _mutex.WaitAsync();
        return Scheduler.Run(() => ReleaseAsync(release, mutexEntered));
    }

    /// <inheritdoc/>
    /// <summary>
    /// Returns whether this instance holds the lease. For the split-brain resolver's lease, it also requires that all unreachable members
    /// are recorded in the store as removed, so that each new partition makes the resolver call <c>Acquire</c> again.
    /// </summary>
    /// <returns>True if the lease is held.</returns>
    public override bool CheckLease() => (_decision?.CheckRecorded() ?? true) && _heldLock is { IsHeld: true };

    private async Task<bool> AcquireAsync(Action<Exception> onLost, ActorCell? owner, Task mutexEntered, CancellationToken release)
    {
        await mutexEntered.AnyContext();
        try
        {
            if (release.IsCancellationRequested) return false;

            // Installing the gates can fail, so do it before the lock is acquired.
            var gates = owner is null ? null : ActorGates.For(_system);
            var isAcquired = _decision is null
                ? await AcquireLockAsync(release).AnyContext() is not null
                : await DecideAsync(_decision, release).AnyContext();
            if (!isAcquired) return false;
            if (owner is not null)
            {
                _messageGate = new(_heldLock!, owner, _time);
                gates!.Add(_messageGate.Owner.Path, _messageGate);
            }

            _onLost = onLost;
            _acquiredAt = _time.GetTimestamp();
            return true;
        }
        finally
        {
            _mutex.Release();
        }
    }

    private async Task<QuorumLock?> AcquireLockAsync(CancellationToken release)
    {
        if (_heldLock is { IsHeld: true } current) return current;
        var locks = SystemLocks.GetOrCreate(_system, Settings.TimeoutSettings.HeartbeatTimeout);
        var request = new LeaseRequest(locks, _lockName, Settings.TimeoutSettings.OperationTimeout, _system.Log);
        var heldLock = await request.RunAsync(release).AnyContext();
        if (heldLock is null) return null;
        _heldLock = heldLock;
        heldLock.Lost.UnsafeRegister(_ => _ = ReportLossAsync(heldLock), null);
        return heldLock;
    }

    private async Task<bool> DecideAsync(ResolverDecision decision, CancellationToken release)
    {
        var isAcquired = false;
        try
        {
            isAcquired = await decision.AcquireAsync(() => AcquireLockAsync(release), release).AnyContext();
        }
        finally
        {
            // A resolver that is denied its lease never calls Release. Release the lock in the background, because ActorQuorum may not
            // respond.
            if (!isAcquired && _heldLock is { } heldLock)
            {
                _heldLock = null;
                _ = heldLock.DisposeAsync().AsTask();
            }
        }

        if (!isAcquired) await decision.DelayDenialAsync(release).AnyContext();
        return isAcquired;
    }

    private async Task ReportLossAsync(QuorumLock lostLock)
    {
        await _mutex.WaitAsync().AnyContext();
        var isOurs = _heldLock == lostLock;
        var onLost = _onLost;
        var pause = s_lossNotificationDelay - _time.GetElapsedTime(_acquiredAt);
        _mutex.Release();
        if (!isOurs) return;
        if (pause > TimeSpan.Zero) await Task.Delay(pause, _time).AnyContext();
        onLost(new LeaseException($"the lease {Settings.LeaseName} was lost: {lostLock.LossCause}"));
    }

    private async Task<bool> ReleaseAsync(CancellationTokenSource release, Task mutexEntered)
    {
        await release.SignalAsync().AnyContext();
        await mutexEntered.AnyContext();
        try
        {
            if (_messageGate is { } messageGate)
            {
                messageGate.BeforeRelease();
                ActorGates.For(_system).Remove(messageGate.Owner.Path, messageGate);
            }

            var heldLock = _heldLock;
            _heldLock = null;
            _messageGate = null;
            if (heldLock is null) return true;
            using var timeout = new CancellationTokenSource(Settings.TimeoutSettings.OperationTimeout, _time);
            await heldLock.ReleaseAsync(timeout.Token).AnyContext();
            return true;
        }
        catch (Exception error) when (error is QuorumException or OperationCanceledException)
        {
            throw new LeaseTimeoutException(
                $"ActorQuorum did not respond, so the lease {Settings.LeaseName} will be released later", error);
        }
        finally
        {
            _mutex.Release();
        }
    }
}
