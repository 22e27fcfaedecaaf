namespace ActorQuorum.TestKit.Runtime;

/// <summary>
/// A one-time self-test that the .NET runtime raises the diagnostic events through which the simulator detects real timers, blocking waits,
/// new threads and thread pool work. Without those events, nondeterministic application code would go unnoticed.
/// </summary>
internal sealed class RuntimeCheck : IThreadObserver
{
    private static readonly Lazy<string?> s_missing = new(FindMissing);

    private readonly HashSet<EscapeKind> _seen = [];
    private bool _hasSeenPoolWork;

    /// <summary>Runs the self-test, unless it has already run.</summary>
    /// <exception cref="NotSupportedException">The runtime does not raise one of the events.</exception>
    public static void Require()
    {
        if (s_missing.Value is { } missing)
            throw PrivateMembers.CreateMissingMemberError(
                typeof(Task), $"the event for {missing} (or the project sets EventSourceSupport to false)");
    }

    public void OnEscape(EscapeKind kind) => _seen.Add(kind);

    public void OnTimer(StartedTimer timer) => _seen.Add(EscapeKind.Timer);

    public void OnPoolWork(long id) => _hasSeenPoolWork = true;

    public void OnThrown(Exception error)
    {
    }

    /// <summary>Provokes each event, and returns the name of one that was not raised, or null if all were.</summary>
    private static string? FindMissing()
    {
        var check = new RuntimeCheck();
        var pool = new PoolCapture();
        RuntimeEvents.Enable();
        RuntimeEvents.Observer = check;
        var previous = pool.Attach();
        try
        {
            new CancellationTokenSource(TimeSpan.FromDays(1)).Dispose();
            Task.Run(static () => { }).Wait();
            _ = Task.Factory.StartNew(static () => { }, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        finally
        {
            pool.Detach(previous);
            RuntimeEvents.Observer = null;
            RuntimeEvents.Disable();
        }

        EscapeKind[] provoked = [EscapeKind.Timer, EscapeKind.BlockingWait, EscapeKind.NewThread];
        return check._hasSeenPoolWork ? provoked.Except(check._seen).Select(kind => $"{kind}").FirstOrDefault() : "the thread pool";
    }
}
