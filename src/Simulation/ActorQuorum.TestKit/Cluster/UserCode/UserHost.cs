using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using ActorQuorum.Core;
using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Cluster.Scripts;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Runtime;
using ActorQuorum.TestKit.Statics;
using Akka.Event;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// The state that all of a user's simulated programs (application processes) share in one cluster. It wraps the simulation's run loop with
/// the checks for nondeterminism, and decides whether suspicious behaviour, such as a real timer or a swallowed exception, fails the test
/// or is only a warning.
/// </summary>
internal sealed class UserHost : ProgramHost
{
    private const int MaxWarnings = 20;

    private readonly ConcurrentQueue<Action> _deferredWork = [];
    private readonly Dictionary<string, string> _stableIds = [];
    private ExceptionDispatchInfo? _failure;
    private volatile bool _isRunning;

    public UserHost(SimulatedCluster cluster)
        : base(cluster)
    {
        RuntimeCheck.Require();

        // The complement and the arbitrary salt keep the random streams apart.
        TaskOrder = new(unchecked((int)new SplitMix64(~cluster.Seed).Next()));
        Randoms = new(new(cluster.Seed ^ 0x5A4E_D000));
    }

    /// <summary>Chooses the order of ready tasks, and replaces Akka's own random number generator.</summary>
    public Random TaskOrder { get; }

    /// <summary>Makes .NET's shared random generators deterministic while a program runs.</summary>
    public SeededRandoms Randoms { get; }

    /// <summary>Detects a program that blocks the simulation's thread.</summary>
    public BlockedStepMonitor Blocked { get; } = new();

    public UnobservedExceptionTracker Exceptions { get; } = new();

    public List<string> Warnings { get; } = [];

    /// <summary>Objects to dispose after the test. They would otherwise keep the cluster in memory.</summary>
    public List<IDisposable> Resources { get; } = [];

    /// <summary>
    /// Whether suspicious behaviour fails the test instead of causing a warning. A fault search (the TestKit's randomized test) sets it.
    /// </summary>
    public bool IsStrict { get; set; }

    /// <summary>Selects the exceptions that the test allows a supervisor or a logger to swallow.</summary>
    public Func<Exception, bool>? Tolerates { get; set; }

    /// <summary>The fault search (randomized test) that observes the programs' calls, or null in a scripted test.</summary>
    public IProgramObserver? Observer { get; set; }

    /// <summary>The fault search's monitor of static fields, or null in a scripted test.</summary>
    public StaticStateMonitor? Statics { get; set; }

    /// <summary>The longest request timeout among the clients that the programs have configured.</summary>
    public TimeSpan RequestTimeout { get; set; }

    /// <summary>Whether an exception, or its cause, results from a cluster outage, which correct code can encounter too.</summary>
    public static bool IsOutage(Exception error) => error switch
    {
        QuorumException known => known.IsTransient,
        AggregateException several => several.InnerExceptions.All(IsOutage),
        _ => error.InnerException is { } cause && IsOutage(cause),
    };

    /// <inheritdoc cref="Simulation.RunUntil"/>
    public bool RunUntil(Func<bool> isReached, TimeSpan within)
    {
        // In a nested call, the checks are already active.
        if (_isRunning) return Cluster.Simulation.RunUntil(isReached, within);
        _isRunning = true;
        RuntimeEvents.Enable();
        Blocked.Start();
        Statics?.TakeBaseline();
        try
        {
            Cluster.Simulation.ThreadId = Environment.CurrentManagedThreadId;
            while (_deferredWork.TryDequeue(out var work)) work();
            var result = Cluster.Simulation.RunUntil(isReached, within);
            ThrowIfFailed();
            return result;
        }
        finally
        {
            Statics?.Compare();
            Blocked.Stop();
            RuntimeEvents.Disable();
            _isRunning = false;
        }
    }

    /// <summary>
    /// If the caller is the test itself and the simulation is not running, queues the work for the next <see cref="RunUntil"/> and returns
    /// true. An async test can continue on any thread, so its work must wait until the simulation's thread runs it.
    /// </summary>
    public bool TryDeferWorkFromTest(Action work)
    {
        if (_isRunning || Thread.IsInProgram) return false;
        _deferredWork.Enqueue(work);
        return true;
    }

    /// <summary>
    /// Reports suspicious behaviour that may be harmless. It fails the run if <see cref="IsStrict"/> is set, and is otherwise a warning.
    /// </summary>
    public void ReportSuspicious(string problem, Exception? cause = null)
    {
        if (IsStrict)
        {
            Fail(problem, cause);
        }
        else if (Warnings.Count < MaxWarnings && !Warnings.Contains(problem))
        {
            Warnings.Add(problem);
            SeededTest.PrintOnce(problem);
        }
    }

    /// <summary>
    /// Reports an exception that a supervisor or a logger has swallowed, because a failed assertion in such code would otherwise go
    /// unnoticed.
    /// </summary>
    /// <param name="error">The exception.</param>
    /// <param name="source">The program or the processor (command handler) that threw it.</param>
    /// <param name="isUserError">Whether to report it even if its stack has no user code, as when a service cannot be constructed.</param>
    public void OnSwallowedException(Exception error, string source, bool isUserError)
    {
        if (UnobservedExceptionTracker.IsAllowed(error, Tolerates)) return;

        var root = error.GetBaseException();
        var site = UserSite.Of(root);
        if (!isUserError && !site.HasUserCode) return;
        ReportSuspicious(
            $"{source} threw an exception {site}, and only a supervisor or the log saw it: {root.GetType().Name}: {root.Message}\n"
            + "If this exception is expected, allow it with SearchOptions.Tolerates.",
            root);
    }

    /// <summary>Records an exception that the application has caught and logged as an error, as a retry loop does.</summary>
    public void OnLoggedError(Exception error)
    {
        if (Observer is null || UnobservedExceptionTracker.IsAllowed(error, Tolerates)) return;
        var root = error.GetBaseException();
        if (UserSite.Of(root) is { HasUserCode: true } site) Observer.OnLoggedError($"{root.GetType().Name} {site}");
    }

    /// <summary>
    /// Records a failure, which <see cref="ThrowIfFailed"/> throws at the end of the current simulation step. Only the first failure is
    /// kept.
    /// </summary>
    public void Fail(string description, Exception? cause)
    {
        if (_failure is null) Fail(SeededTest.CreateFailure(Cluster, description, cause));
    }

    /// <inheritdoc cref="Fail(string, Exception)"/>
    public void Fail(Exception failure) => _failure ??= ExceptionDispatchInfo.Capture(failure);

    public void ThrowIfFailed()
    {
        Interlocked.Exchange(ref _failure, null)?.Throw();
        if (Thread.ForeignStack is not { } stack) return;
        throw SeededTest.CreateFailure(
            Cluster,
            "a program ran on another thread, so the run cannot be replayed. Use Task.Run instead of a new Thread, give program.Time "
            + $"to delays and timeouts, and avoid real I/O. The thread is {stack}");
    }

    /// <summary>Writes a line of a program to the timeline, and to the test's log.</summary>
    public void Log(string program, LogEvent line)
    {
        if (!Thread.CheckCurrent()) return;
        var cause = line.Cause is { } error ? $" ({error.GetType().Name}: {error.Message})" : "";
        Cluster.Simulation.Timeline.Note(Cluster.Now, program, $"{line.Message}{cause}");
        Cluster.Log.Publish(line);
    }

    /// <inheritdoc cref="SchedulingContext.Stabilize"/>
    public string Stabilize(string id)
    {
        if (!_stableIds.TryGetValue(id, out var stable)) _stableIds[id] = stable = $"{new Guid(_stableIds.Count + 1, 0, 0, new byte[8])}";
        return stable;
    }
}
