using ActorQuorum.Scheduling;

namespace ActorQuorum.Locks;

/// <summary>
/// A hook through which the TestKit observes the lock requests and releases of a simulated application. <see cref="Current"/> is null
/// outside a simulation.
/// </summary>
internal interface ILockObserver
{
    static ILockObserver? Current => (SchedulingContext.Ambient as IHasLockObserver)?.Locks;

    /// <summary>Reports that a lock was requested. The caller passes the task of the acquisition to the returned callback.</summary>
    Action<Task<QuorumLock?>> OnRequested(string name);

    void OnReleased(QuorumLock held);
}

/// <summary>Implemented by a simulation's <see cref="SchedulingContext"/> to provide its <see cref="ILockObserver"/>.</summary>
internal interface IHasLockObserver
{
    ILockObserver Locks { get; }
}
