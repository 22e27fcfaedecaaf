using ActorQuorum.AkkaHosting.Gates;
using ActorQuorum.Locks;
using Akka.Actor;
using Akka.Actor.Internal;

namespace ActorQuorum.AkkaHosting.Leases;

/// <summary>
/// Closes permanently when the lease of a cluster singleton or a shard is lost. Akka only reacts to the loss callback, which is late after
/// a pause. It also queues a singleton's termination message behind all other messages.
/// </summary>
internal sealed class LeaseGate(QuorumLock heldLock, ActorCell owner, TimeProvider time) : MessageGate
{
    private const string SingletonManager = "Akka.Cluster.Tools.Singleton.ClusterSingletonManager";
    private const string Shard = "Akka.Cluster.Sharding.Shard";

    private readonly bool _isSingleton = owner.Props.Type.FullName == SingletonManager;
    private readonly long _ticksPerMs = time.TimestampFrequency / 1000;
    private volatile bool _isReleased;
    private long _heldAtMs = -1;

    public override IActorRef Owner { get; } = owner.Self;

    public override bool IsOpen
    {
        get
        {
            // Check the lock only once per millisecond, because all shards would contend for its mutex.
            var now = time.GetTimestamp() / _ticksPerMs;
            if (Volatile.Read(ref _heldAtMs) == now) return true;
            if (IsLost) return false;
            Volatile.Write(ref _heldAtMs, now);
            return true;
        }
    }

    private bool IsLost => !heldLock.IsHeld && !_isReleased;

    /// <summary>Returns the actor that runs on this thread, if it is a singleton manager or a shard.</summary>
    public static ActorCell? FindOwner() =>
        InternalCurrentActorCellKeeper.Current is { Props.Type.FullName: SingletonManager or Shard } cell ? cell : null;

    /// <summary>The manager sends only the termination message to its singleton.</summary>
    public override bool IsLastMessage(IActorRef? sender) => _isSingleton && Owner.Equals(sender) && IsLost;

    /// <summary>Keeps the gate open if the lock is still held, because a singleton works until its handover is complete.</summary>
    public void BeforeRelease() => _isReleased = heldLock.IsHeld;
}
