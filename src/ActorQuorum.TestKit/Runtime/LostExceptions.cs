using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>Where and when a program has thrown an exception.</summary>
internal sealed record Thrown(Exception Error, string Program, TimeSpan At, StrongBox<bool> HasCrashed);

/// <summary>Finds the exceptions of a run that have ended in a task which nobody has awaited or inspected.</summary>
/// <remarks>The garbage collector reports such a task once it is unreachable, so this class must not refer to the run.</remarks>
internal sealed class LostExceptions
{
    private const int MaxKept = 10_000;

    private static readonly ConditionalWeakTable<Exception, object?> s_unobserved = [];

    private readonly OrderedDictionary<Exception, Thrown> _thrown = new(ReferenceEqualityComparer.Instance);

    static LostExceptions() => TaskScheduler.UnobservedTaskException += (_, lost) =>
    {
        foreach (var error in lost.Exception.InnerExceptions.Concat(lost.Exception.Flatten().InnerExceptions))
            s_unobserved.TryAdd(error, null);
    };

    public void Add(Thrown thrown)
    {
        if (thrown.Error is OperationCanceledException) return;

        // The first and the latest ones stay.
        if (_thrown.Count == MaxKept) _thrown.RemoveAt(MaxKept / 2);
        _thrown.TryAdd(thrown.Error, thrown);
    }

    /// <summary>A program that has crashed might still have awaited its tasks, so they do not count.</summary>
    /// <param name="tolerates">Selects the exceptions that the test expects.</param>
    /// <param name="run">The finished run, which is searched for further tasks if something still keeps it in memory.</param>
    /// <param name="test">The test's function, whose object and captured variables can keep tasks too.</param>
    public Thrown? FindFirst(Func<Exception, bool>? tolerates = null, WeakReference? run = null, Delegate? test = null)
    {
        var suspects = _thrown.Values.Where(thrown => !thrown.HasCrashed.Value && new UserSite(new(thrown.Error)).HasUserCode).ToList();
        if (suspects.Count == 0) return null;

        // A stream keeps its exception to itself. If somebody had awaited it, the stack would go on.
        if (suspects.Find(thrown => EndsInStream(thrown.Error) && !IsAllowed(thrown.Error, tolerates)) is { } inStream) return inStream;
        GC.Collect();
        GC.WaitForPendingFinalizers();
        var kept = UnobservedTasks.FindExceptions(new[] { run?.Target, test?.Target });
        return suspects.Find(thrown =>
            (kept.Contains(thrown.Error) || s_unobserved.TryGetValue(thrown.Error, out _)) && tolerates?.Invoke(thrown.Error) != true);
    }

    /// <summary>Whether a supervisor may handle an exception: faults cause it in correct code too, or the user expects it.</summary>
    public static bool IsAllowed(Exception error, Func<Exception, bool>? tolerates) =>
        error is QuorumException { Error: not (QuorumError.TooLarge or QuorumError.UnknownProcessor) } or OperationCanceledException
        || tolerates?.Invoke(error) == true || (error.InnerException is { } cause && IsAllowed(cause, tolerates));

    public static string Describe(Thrown lost) => FormattableString.Invariant(
        $"{lost.Program} threw an exception after {lost.At.TotalSeconds:0.###} s {UserSite.Of(lost.Error)}, and nothing awaited ")
        + $"its task: {lost.Error.GetType().Name}: {lost.Error.Message}"
        + (EndsInStream(lost.Error) ? "\nIf the stream recovers from it, allow it with SearchOptions.Tolerates." : "");

    private static bool EndsInStream(Exception error) =>
        new StackTrace(error).GetFrames() is [.., var last] && last.GetMethod()?.Module.Assembly.GetName().Name == "Akka.Streams";
}
