using System.Reflection;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Statics;

/// <summary>
/// Detects the static fields that <i>programs</i> (simulated application processes) change during a <c>FaultSearch</c>, so that the
/// search can warn about them. All programs run in one real process, so they share these fields, and the values survive a simulated crash
/// and even the end of a seed. That can hide a lost update, or make correct code fail.
/// </summary>
/// <remarks>
/// The fields cannot be isolated per program, because the JIT compiler embeds the value of a readonly field, and because tests collect
/// their results in static fields.
/// </remarks>
internal sealed class StaticStateMonitor
{
    private const int MaxFields = 500;
    private const int MaxChecksInRun = 100;

    private readonly CodeScan _scan = new();
    private readonly List<StaticField> _fields = [];

    /// <summary>
    /// The <i>mutexes</i>: static semaphores with one permit, each with the program that has taken it, or null if it is free.
    /// </summary>
    private readonly Dictionary<StaticField, (SemaphoreSlim Semaphore, string? Holder)> _mutexes = [];
    private int _checks;

    /// <summary>The names of the fields that have changed while programs ran, in any run so far.</summary>
    public SortedSet<string> Changed { get; } = new(StringComparer.Ordinal);

    /// <summary>Describes the first time in the current run that a program has waited for another program's mutex, or is null.</summary>
    public string? SharedMutex { get; private set; }

    /// <summary>Adds the fields that a function can reach, including through the functions that it has captured.</summary>
    public void Include(Delegate code)
    {
        var captured = code.Target is { } closure ? ObjectFields.Read(closure).OfType<Delegate>() : [];
        foreach (var function in captured.Prepend(code)) Include(function.Method);
    }

    public void Include(MethodInfo method) =>
        _fields.AddRange(_scan.FindStaticFields(method).Take(MaxFields - _fields.Count).Select(field => new StaticField(field)));

    public void BeginRun()
    {
        SharedMutex = null;
        _checks = 0;
        _mutexes.Clear();
    }

    /// <summary>Called before the programs continue, so that changes by the test itself do not count.</summary>
    public void TakeBaseline()
    {
        foreach (var field in _fields.Where(field => field.CanRead))
        {
            field.Baseline = field.ComputeHash();
            if (field.FindSemaphore() is { CurrentCount: 1 } semaphore) _mutexes[field] = (semaphore, null);
        }
    }

    /// <summary>Checks for changes when a program calls the cluster, which catches a value that the program resets later.</summary>
    public void Sample()
    {
        if (_checks++ < MaxChecksInRun) Compare();
    }

    public void Compare()
    {
        foreach (var field in _fields.Where(field => !Changed.Contains(field.Name) && field.CanRead))
        {
            var hash = field.ComputeHash();
            field.Baseline ??= hash;
            if (hash != field.Baseline) Changed.Add(field.Name);
        }
    }

    /// <summary>Detects two programs that contend for a static semaphore. Called after each step of a program.</summary>
    /// <remarks>
    /// If A releases the semaphore while B waits, the permit passes directly to B and the count stays zero, so A remains the recorded
    /// holder. The semaphore then becomes free in a step of B, and that mismatch reveals the contention.
    /// </remarks>
    public void CheckMutexes(string program, TimeSpan now)
    {
        foreach (var (field, (semaphore, holder)) in _mutexes)
        {
            var isTaken = semaphore.CurrentCount == 0;

            // Skip a semaphore whose state has not changed in this step.
            if (isTaken == (holder is not null)) continue;
            Changed.Add(field.Name);
            _mutexes[field] = (semaphore, isTaken ? program : null);
            if (isTaken || holder == program) continue;
            SharedMutex ??= FormattableString.Invariant($"after {now.TotalSeconds:0.######} s, {holder} and {program} ")
                + $"have excluded each other with the static semaphore {field.Name}, which real processes would not share. "
                + "Make it an instance field, for example of a singleton service.";
        }
    }
}
