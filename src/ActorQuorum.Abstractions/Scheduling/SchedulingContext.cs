namespace ActorQuorum.Scheduling;

/// <summary>Replaces the thread pool, the system clock and random ids on the thread where it is current. The simulator uses it.</summary>
internal abstract class SchedulingContext : SynchronizationContext
{
    /// <summary>
    /// A context that applies to this thread without being current. Users' code needs that, because a current context would take
    /// continuations away from their actors, and would send those of <c>ConfigureAwait(false)</c> to the thread pool.
    /// </summary>
    [field: ThreadStatic]
    public static SchedulingContext? Ambient { get; set; }

    /// <summary>Replaces the names of the machine and the process, unless it is null.</summary>
    public virtual string? ProcessName => null;

    public abstract TimeProvider Time { get; }

    /// <summary>The same clock with timers that fire while the thread pool is blocked, or null if the pool is never blocked.</summary>
    public virtual TimeProvider? UrgentTime => null;

    /// <summary>While queued work has to wait, the time since the thread pool last completed other work.</summary>
    public virtual TimeSpan PoolStall => TimeSpan.MaxValue;

    public abstract ulong NewId();

    /// <summary>Replaces a random id from another library with one that is the same in each run.</summary>
    public virtual string Stabilize(string id) => id;

    /// <summary>Adds a line to the report of a failed run.</summary>
    public virtual void Note(string text)
    {
    }

    /// <summary>Returns when a task has ended. Everything else runs meanwhile.</summary>
    public virtual void Block(Task task) => throw new InvalidOperationException("this simulated process cannot block");

    /// <summary>Cancels a source. Tasks that wait for its token continue later.</summary>
    public abstract void Cancel(CancellationTokenSource source);
}
