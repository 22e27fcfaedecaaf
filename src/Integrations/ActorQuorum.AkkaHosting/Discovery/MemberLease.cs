using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>
/// The lease of this process's key in the member directory of an Akka.Cluster (see <see cref="MemberKeys"/>). Once the key has expired,
/// another process may bootstrap a new cluster, so this class aborts the actor system shortly before that to prevent a split brain.
/// </summary>
internal sealed class MemberLease(ExtendedActorSystem system, QuorumStore store, RenewedLease lease) : IAsyncDisposable
{
    private CancellationTokenRegistration _abort;

    public long Id => lease.Id;

    /// <inheritdoc cref="RenewedLease.AtRisk"/>
    public CancellationToken AtRisk => lease.AtRisk;

    /// <inheritdoc cref="RenewedLease.WasAtRisk"/>
    public bool WasAtRisk => lease.WasAtRisk;

    /// <inheritdoc cref="RenewedLease.Reason"/>
    public string Reason => lease.Reason;

    /// <summary>Call this before the process asks to join a cluster.</summary>
    public void AbortSystemWhenLost() => _abort = lease.Lost.UnsafeRegister(_ => Abort(), null);

    /// <summary>Calls <paramref name="onLost"/> if someone deletes the key.</summary>
    public void MonitorKey(Bytes key, Action onLost) => new HeldKeyMonitor(store, lease).Add(key.ToByteString(), onLost);

    /// <summary>
    /// Revokes the lease, which deletes the key. Call this only when the process is not a member and has no pending join request.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        _abort.Unregister();
        await lease.DisposeAsync().ConfigureAwait(false);
    }

    private void Abort()
    {
        system.Log.Error(
            "Aborting the actor system, because it lost its member key in ActorQuorum ({0}). Restart the process to join again", Reason);
        system.Abort();
    }
}
