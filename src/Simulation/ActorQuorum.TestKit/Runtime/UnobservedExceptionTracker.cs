using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>An exception that a simulated program (application process) has thrown, with the program's name and the virtual time.</summary>
internal sealed record ThrownException(Exception Error, string Program, TimeSpan At, StrongBox<bool> HasCrashed);

/// <summary>
/// Finds unobserved exceptions in a simulation: those that ended up in a task which nothing awaited or inspected, and that could therefore
/// hide a failed assertion.
/// </summary>
/// <remarks>
/// It records every first-chance exception of the application, and matches them against
/// <see cref="TaskScheduler.UnobservedTaskException"/>. .NET raises that event only when the task is garbage collected, so this class must
/// not reference the simulation.
/// </remarks>
internal sealed class UnobservedExceptionTracker
{
    private const int MaxKept = 10_000;

    private static readonly ConditionalWeakTable<Exception, object?> s_unobserved = [];

    private readonly OrderedDictionary<Exception, ThrownException> _thrown = new(ReferenceEqualityComparer.Instance);

    static UnobservedExceptionTracker() => TaskScheduler.UnobservedTaskException += (_, unobserved) =>
    {
        foreach (var error in unobserved.Exception.InnerExceptions.Concat(unobserved.Exception.Flatten().InnerExceptions))
            s_unobserved.TryAdd(error, null);
    };

    public void Add(ThrownException thrown)
    {
        if (thrown.Error is OperationCanceledException) return;

        // When the list is full, drop from the middle, so that the earliest and the latest exceptions are kept.
        if (_thrown.Count == MaxKept) _thrown.RemoveAt(MaxKept / 2);
        _thrown.TryAdd(thrown.Error, thrown);
    }

    /// <summary>
    /// Returns the first unobserved exception, or null. Exceptions of a program that has crashed are ignored, because it might have awaited
    /// the task later.
    /// </summary>
    /// <param name="tolerates">Selects the exceptions that the test expects.</param>
    /// <param name="run">The finished simulation. If something still keeps it in memory, it is searched for faulted tasks.</param>
    /// <param name="test">The test's delegate, whose target and captured variables can also keep tasks alive.</param>
    public ThrownException? FindFirst(Func<Exception, bool>? tolerates = null, WeakReference? run = null, Delegate? test = null)
    {
        var suspects = _thrown.Values.Where(thrown => !thrown.HasCrashed.Value && new UserSite(new(thrown.Error)).HasUserCode).ToList();
        if (suspects.Count == 0) return null;

        // Akka.Streams catches exceptions without rethrowing them. An await of the stream's result would rethrow the exception and add
        // frames, so a stack trace that ends inside Akka.Streams means that nothing has awaited it.
        if (suspects.Find(thrown => EndsInStream(thrown.Error) && !IsAllowed(thrown.Error, tolerates)) is { } inStream) return inStream;
        GC.Collect();
        GC.WaitForPendingFinalizers();
        var kept = UnobservedTasks.FindExceptions(new[] { run?.Target, test?.Target });

        // An exception is unobserved if its task is still in memory and was never inspected (kept), or if .NET reported the task when it
        // collected it.
        return suspects.Find(thrown =>
            (kept.Contains(thrown.Error) || s_unobserved.TryGetValue(thrown.Error, out _)) && tolerates?.Invoke(thrown.Error) != true);
    }

    /// <summary>
    /// Whether it is acceptable that an exception was swallowed, either because faults cause it in correct code too, or because the test
    /// tolerates it.
    /// </summary>
    public static bool IsAllowed(Exception error, Func<Exception, bool>? tolerates) =>
        error is QuorumException { Error: not (QuorumError.TooLarge or QuorumError.UnknownProcessor) } or OperationCanceledException
            or SimulatedConnectionException
        || tolerates?.Invoke(error) == true || (error.InnerException is { } cause && IsAllowed(cause, tolerates));

    public static string Describe(ThrownException unobserved) => FormattableString.Invariant(
        $"{unobserved.Program} threw an exception after {unobserved.At.TotalSeconds:0.###} s {UserSite.Of(unobserved.Error)}, ")
        + $"and nothing awaited its task: {unobserved.Error.GetType().Name}: {unobserved.Error.Message}"
        + (EndsInStream(unobserved.Error) ? "\nIf the stream recovers from it, allow it with SearchOptions.Tolerates." : "");

    private static bool EndsInStream(Exception error) =>
        new StackTrace(error).GetFrames() is [.., var last] && last.GetMethod()?.Module.Assembly.GetName().Name == "Akka.Streams";
}
