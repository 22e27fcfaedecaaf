using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>
/// The lease of a process's key in <see cref="MemberKeys"/>. Once the key has expired, another process may found a new cluster. So this
/// class aborts the actor system shortly before that can happen.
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
    public void Hold(Bytes key, Action onLost) => new HeldKeys(store, lease).Add(key.ToByteString(), onLost);

    /// <summary>Deletes the key. The process must not be a member, and must not be able to become one.</summary>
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
