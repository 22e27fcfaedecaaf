using ActorQuorum.Scheduling;

namespace ActorQuorum.Locks;

/// <summary>Follows the locks of a simulated program.</summary>
internal interface ILockObserver
{
    static ILockObserver? Current => (SchedulingContext.Ambient as IHasLockObserver)?.Locks;

    /// <summary>Returns an action that takes the request's task.</summary>
    Action<Task<QuorumLock?>> OnRequested(string name);

    void OnReleased(QuorumLock held);
}

internal interface IHasLockObserver
{
    ILockObserver Locks { get; }
}
