using ActorQuorum.Locks;
using ActorQuorum.TestKit.Cluster.Programs;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// One period during which a simulated process holds a lock or a lease, or runs a singleton. <see cref="LocksAreExclusive"/> compares these
/// periods to check mutual exclusion and fencing tokens.
/// </summary>
internal sealed class LockTenure(string name, ProgramProcess program, long token)
{
    private readonly CancellationToken _lost;

    public LockTenure(string name, ProgramProcess program, QuorumLock held)
        : this(name, program, held.FencingToken)
    {
        Lock = held;
        _lost = held.Lost;
    }

    /// <summary>The name of the lock, the lease or the singleton.</summary>
    public string Name => name;

    public ProgramProcess Program => program;

    public long Token => token;

    /// <summary>The lock, or null for a singleton.</summary>
    public QuorumLock? Lock { get; }

    /// <summary>
    /// The process's <c>PausedUntil</c> when this period began. If the process has another value when the period ends, it was paused while
    /// it held the lock.
    /// </summary>
    public TimeSpan PausedUntil { get; } = program.Process.PausedUntil;

    /// <summary>
    /// Whether the application could currently believe that it holds the lock. A running application might observe only
    /// <see cref="QuorumLock.Lost"/>. A paused application could resume at this instant, and is then expected to check
    /// <see cref="QuorumLock.IsHeld"/>.
    /// </summary>
    public bool CanRelyOnLock()
    {
        if (Lock is null || program.Process.IsStopped || _lost.IsCancellationRequested) return false;
        var isHeld = true;
        if (program.IsPaused) program.Run(() => isHeld = Lock.IsHeld);
        return isHeld;
    }

    public override string ToString() => FormattableString.Invariant($"{program.Name} (token {token})");
}
