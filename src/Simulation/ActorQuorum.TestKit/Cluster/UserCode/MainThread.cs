namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// Runs an application's <c>Main</c> in a simulated program (application process). <c>Main</c> usually blocks in <c>app.Run()</c> until the
/// host stops, so it cannot use the simulation's thread. Each part of <c>Main</c> between two awaits therefore gets its own thread, which
/// takes turns with the simulation like a coroutine: only one of the two runs at a time, so the run stays deterministic.
/// </summary>
#pragma warning disable CA1001 // A SemaphoreSlim needs no disposal unless its wait handle is used.
internal sealed class MainThread
#pragma warning restore CA1001
{
    private readonly UserProcess _process;
    private readonly SemaphoreSlim _mainTurn = new(0);
    private readonly SemaphoreSlim _simulationTurn = new(0);
    private readonly Context _context;
    private IDisposable? _step;

    private MainThread(Context context)
    {
        _context = context;
        _process = context.Process;
    }

    /// <summary>The part of <c>Main</c> that this thread runs, or null.</summary>
    [field: ThreadStatic]
    public static MainThread? Current { get; private set; }

    /// <summary>
    /// Set when this thread has called a host's <c>RunAsync</c>, which <c>app.Run()</c> waits for. Completes when that host is disposed.
    /// </summary>
    public Task? HostDisposed { get; set; }

    /// <summary>Starts <c>Main</c> in a later step.</summary>
    public static void Start(UserProcess process, Action main) => new Context(process).Post(_ => main(), null);

    /// <summary>Called before this thread blocks. If it waits for its host, the simulation runs until the host stops.</summary>
    public bool TryWaitForHost()
    {
        if (HostDisposed is not { } disposed) return false;
        HostDisposed = null;
        _process.Host.Resources.Add(new Abandonment(this));
        _ = disposed.ContinueWith(
            _ => _process.Process.After(TimeSpan.FromMilliseconds(1), Continue),
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        _step!.Dispose();
        _step = null;
        _simulationTurn.Release();
        _mainTurn.Wait();
        _step = _process.Threads.Enter();

        // The host of a killed program never stops, so only an exception can end the wait that follows.
        if (_process.Process.IsStopped) _process.Host.Blocked.Interrupt();
        return true;
    }

    private void Begin(Action work)
    {
        new Thread(() =>
        {
            Current = this;
            _mainTurn.Wait();
            _step = _process.Threads.Enter();
            _process.Run(_context, work);
            _step.Dispose();
            _simulationTurn.Release();
        }) { IsBackground = true, Name = $"Main of {_process.Name}" }.UnsafeStart();
        Continue();
    }

    private void Continue() => _process.Threads.Suspend(TakeTurn);

    private void TakeTurn()
    {
        _mainTurn.Release();
        _simulationTurn.Wait();
    }

    /// <summary>Ends a thread that is still blocked after the test. The program exits first, so its code has no further effect.</summary>
    private sealed class Abandonment(MainThread main) : IDisposable
    {
        public void Dispose()
        {
            if (main._step is not null) return;
            main._process.Exit();
            main.TakeTurn();
        }
    }

    private sealed class Context(UserProcess process) : SynchronizationContext
    {
        public UserProcess Process => process;

        public override void Post(SendOrPostCallback d, object? state) =>
            process.RunLater(() => new MainThread(this).Begin(() => d(state)));
    }
}
