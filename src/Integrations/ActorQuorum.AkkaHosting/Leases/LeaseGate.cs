using System.Reflection;
using ActorQuorum.AkkaHosting.Gates;
using ActorQuorum.Locks;
using Akka.Actor;
using Akka.Actor.Internal;

namespace ActorQuorum.AkkaHosting.Leases;

/// <summary>
/// The <see cref="MessageGate"/> for an Akka cluster singleton or shard that uses a <see cref="QuorumLease"/>. It closes permanently when
/// the lease is lost, so that the actors below the lease's owner process no further messages.
/// </summary>
/// <remarks>
/// Akka alone is not enough, because it reacts only to the loss callback, which is late after a process pause, and it queues a singleton's
/// termination message behind all other messages.
/// </remarks>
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
    /// <exception cref="NotSupportedException">Akka has renamed one of these classes.</exception>
    public static ActorCell? FindOwner()
    {
        if (InternalCurrentActorCellKeeper.Current is not { } cell) return null;
        if (cell.Props.Type.FullName is SingletonManager or Shard) return cell;
        RequireKnownOwners(cell.Props.Type.Assembly);
        return null;
    }

    private static void RequireKnownOwners(Assembly library)
    {
        var name = library.GetName();
        var expected = name.Name switch { "Akka.Cluster.Tools" => SingletonManager, "Akka.Cluster.Sharding" => Shard, _ => null };
        if (expected is null || library.GetType(expected) is not null) return;
        throw new NotSupportedException(
            $"{name.Name} {name.Version} lacks {expected}, so an actor could work after it has lost its lease. Upgrade ActorQuorum.");
    }

    /// <summary>
    /// The sender identifies the termination message, because the singleton manager sends no other message to its singleton.
    /// </summary>
    public override bool IsTerminationMessage(IActorRef? sender) => _isSingleton && Owner.Equals(sender) && IsLost;

    /// <summary>
    /// Called before a voluntary release. If the lock is still held, the gate stays open from then on, because a singleton keeps working
    /// until its handover is complete.
    /// </summary>
    public void BeforeRelease() => _isReleased = heldLock.IsHeld;
}
