using ActorQuorum.Stores;
using Akka;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>
/// The Akka extension that forms an Akka.Cluster without seed nodes, by using leased keys in the ActorQuorum store as the member directory
/// (see <see cref="MemberKeys"/>).
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Read the member keys.</item>
/// <item>If there are none, create this process's key with a transaction that requires it to be the only one, and bootstrap a new
/// Akka.Cluster.</item>
/// <item>If a key belongs to a member, create this process's key and ask that member to join. If the keys belong only to joining processes,
/// wait and start again.</item>
/// <item>After joining, <see cref="MemberKeyMonitor"/> downs this member if it loses its key.</item>
/// </list>
/// A second cluster cannot form, because a process holds its key from before it asks to join until after it has stopped, and only the
/// holder of the sole key may bootstrap.
/// </remarks>
#pragma warning disable CA1001 // Akka does not dispose extensions, and the token source holds only memory.
internal sealed class ClusterFormation : IExtension
#pragma warning restore CA1001
{
    private readonly Cluster _cluster;
    private readonly QuorumStore _store;
    private readonly TimeSpan _timeToLive;
    private readonly MemberKeys _keys;
    private readonly JoinDelay _joinDelay;
    private readonly CancellationTokenSource _stopping = new();
    private RenewedLease? _lease;
    private CancellationTokenRegistration _abortWhenLost;

    public ClusterFormation(ExtendedActorSystem system, TimeSpan timeToLive)
    {
        _cluster = Cluster.Get(system);
        _store = QuorumSetup.GetStore(system);
        _timeToLive = timeToLive;
        _keys = new(_store, _cluster.SelfAddress);
        _joinDelay = new(_cluster);

        var shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "quorum-stop-joining", () =>
        {
            _ = _stopping.CancelAsync();
            return Task.FromResult(Done.Instance);
        });

        // Singletons and shards have stopped by this phase, and an embedded node is still running.
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "quorum-member-key", async () =>
        {
            if (_cluster.IsTerminated) await ReleaseAsync().ConfigureAwait(false);
            return Done.Instance;
        });
        _ = ReleaseAfterTerminationAsync(Task.Run(RunAsync));
    }

    private ExtendedActorSystem System => _cluster.System;

    private async Task RunAsync()
    {
        try
        {
            System.Log.Info("ActorQuorum forms this Akka.Cluster, so it needs no seed nodes and no manual join");
            var contact = await JoinAsync().ConfigureAwait(false);
            if (_lease is { } lease)
                await new MemberKeyMonitor(_cluster, _keys, lease, contact).RunAsync(_stopping.Token).ConfigureAwait(false);

            // The monitor returns when this member has been downed. If the actor system is configured to keep running then, no shutdown
            // releases the key, so do it here. A remaining key would prevent a new cluster from forming.
            if (!_cluster.Settings.RunCoordinatedShutdownWhenDown) await ReleaseAsync().ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The shutdown releases the key.
        }
        catch (Exception error)
        {
            // Without this loop, the process would wait forever or run unchecked.
            System.Log.Error(error, "Shutting down, because ActorQuorum's cluster formation failed");
            _ = CoordinatedShutdown.Get(System).Run(CoordinatedShutdown.ClusterJoinUnsuccessfulReason.Instance);
        }
    }

    /// <summary>Joins or bootstraps the cluster, retrying until it succeeds.</summary>
    /// <returns>The member through which this process joined, or null if this process bootstrapped the cluster.</returns>
    private async Task<Contact?> JoinAsync()
    {
        while (true)
        {
            var reason = $"the keys under {_keys.Prefix} belong to processes that are starting, or that ended and have not expired yet";
            try
            {
                var (count, contacts) = await _keys.ReadAsync(_stopping.Token).ConfigureAwait(false);
                if (count == 0 || contacts.Length > 0)
                {
                    var attempt = new JoinAttempt(_cluster, _keys, _joinDelay);
                    if (await TryJoinAsync(attempt, shouldBootstrap: count == 0).ConfigureAwait(false)) return attempt.Contact;
                }
            }
            catch (QuorumException error)
            {
                reason = $"the keys under {_keys.Prefix} cannot be read or written: {error.Message}";
            }

            await ReleaseAsync().ConfigureAwait(false);
            await _joinDelay.PauseAsync(reason, _stopping.Token).ConfigureAwait(false);
        }
    }

    /// <summary>Makes one attempt with a new lease, so that revoking the lease also undoes a write whose outcome is unknown.</summary>
    /// <exception cref="QuorumException">The key was not acknowledged, so this process has not asked to join.</exception>
    private async Task<bool> TryJoinAsync(JoinAttempt attempt, bool shouldBootstrap)
    {
        var time = QuorumSetup.GetLockOptions(System).Time;
        var lease = _lease = await RenewedLease.GrantAsync(_store.Leases, _timeToLive, time).ConfigureAwait(false);
        if (!shouldBootstrap) await _keys.AddAsync(lease.Id, _stopping.Token).ConfigureAwait(false);
        else if (!await _keys.TryAddFirstAsync(lease.Id, _stopping.Token).ConfigureAwait(false)) return false;

        // If the lease's renewal is overdue ("at risk"), for example after a process pause, the key that was just written may be about to
        // expire. Give up this attempt.
        if (lease.WasAtRisk) return false;
        _abortWhenLost = lease.Lost.UnsafeRegister(_ => Abort(lease.Reason), null);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token, lease.AtRisk);
        try
        {
            limit.Token.ThrowIfCancellationRequested();
            if (shouldBootstrap)
                System.Log.Info("Bootstrapping the Akka.Cluster, because there are no member keys under {0}", _keys.Prefix);
            await (shouldBootstrap ? attempt.BootstrapAsync(limit.Token) : attempt.JoinAsync(limit.Token)).ConfigureAwait(false);
        }
        catch (Exception error) when (error is QuorumException or OperationCanceledException)
        {
            _stopping.Token.ThrowIfCancellationRequested();
            System.Log.Debug("Cancelling the attempt to join, because ActorQuorum does not respond: {0}", error.Message);
        }

        return await attempt.EndAsync(_stopping.Token).ConfigureAwait(false);
    }

    /// <summary>
    /// Prevents a split brain when the lease is lost. That is shortly before the key expires, after which another process may bootstrap a
    /// new cluster.
    /// </summary>
    private void Abort(string reason)
    {
        System.Log.Error(
            "Aborting the actor system, because it lost its member key in ActorQuorum ({0}). Restart the process to join again", reason);
        System.Abort();
    }

    private async Task ReleaseAfterTerminationAsync(Task run)
    {
        await System.WhenTerminated.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _stopping.CancelAsync().ConfigureAwait(false);
        await run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await ReleaseAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Revokes the lease, which deletes the key. Call this only when the process is not a member and has no pending join request.
    /// </summary>
    private async Task ReleaseAsync()
    {
        if (Interlocked.Exchange(ref _lease, null) is not { } lease) return;
        _abortWhenLost.Unregister();
        await lease.DisposeAsync().ConfigureAwait(false);
    }
}
