namespace ActorQuorum.Scheduling;

/// <summary>
/// The hook for deterministic simulation. On a thread where it is current or <see cref="Ambient"/>, <see cref="Scheduler"/> uses it in
/// place of the thread pool, the system clock and random IDs. Each simulator provides a subclass.
/// </summary>
internal abstract class SchedulingContext : SynchronizationContext
{
    /// <summary>
    /// A context that applies to this thread without being <see cref="SynchronizationContext.Current"/>. It is used for simulated
    /// application code, where a current context would cause two problems. It would capture continuations that belong on an actor's
    /// scheduler. And a continuation after <c>ConfigureAwait(false)</c> would escape to the real thread pool, because .NET does not run it
    /// inline while a context is current.
    /// </summary>
    [field: ThreadStatic]
    public static SchedulingContext? Ambient { get; set; }

    /// <summary>
    /// The name of the simulated process, which replaces the real machine name and process ID. Null to use the real ones.
    /// </summary>
    public virtual string? ProcessName => null;

    public abstract TimeProvider Time { get; }

    /// <summary>The same clock with timers that fire while the thread pool is blocked, or null if the pool is never blocked.</summary>
    public virtual TimeProvider? UrgentTime => null;

    public abstract ulong NewId();

    /// <summary>Replaces a random id from another library with one that is the same in each run.</summary>
    public virtual string Stabilize(string id) => id;

    /// <summary>Adds a line to the report of a failed run.</summary>
    public virtual void Note(string text)
    {
    }

    /// <summary>Blocks the caller until a task completes, while the rest of the simulation keeps running.</summary>
    public virtual void Block(Task task) => throw new InvalidOperationException("this simulated process cannot block");

    /// <summary>Cancels a source. Tasks that wait for its token continue asynchronously.</summary>
    public abstract void Cancel(CancellationTokenSource source);
}
