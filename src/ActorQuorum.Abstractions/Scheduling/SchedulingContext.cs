namespace ActorQuorum.Scheduling;

/// <summary>Replaces the thread pool, the system clock and random ids on the thread where it is current. The simulator uses it.</summary>
internal abstract class SchedulingContext : SynchronizationContext
{
    public abstract TimeProvider Time { get; }

    public abstract ulong NewId();

    /// <summary>Cancels a source. Tasks that wait for its token continue later.</summary>
    public abstract void Cancel(CancellationTokenSource source);
}
