namespace ActorQuorum.Platform.Threads;

/// <summary>
/// A task scheduler with a few dedicated threads for blocking disk reads, which on the thread pool would delay the actors' event loop and
/// the sockets. Threads start on demand and exit when idle. The queue is bounded only by the limits on pending requests and watch streams.
/// </summary>
internal sealed class ReaderThreads(int maxThreads = 8) : TaskScheduler
{
    private static readonly TimeSpan s_idleTime = TimeSpan.FromSeconds(10);

    /// <summary>The queue is also the lock that guards the thread counts.</summary>
    private readonly Queue<Task> _tasks = new();
    private int _threads;
    private int _idle;

    public Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellationToken) => Task.Factory.StartNew(
        work, cancellationToken, TaskCreationOptions.RunContinuationsAsynchronously | TaskCreationOptions.HideScheduler, this);

    protected override void QueueTask(Task task)
    {
        lock (_tasks)
        {
            _tasks.Enqueue(task);
            Monitor.Pulse(_tasks);
            if (_tasks.Count <= _idle || _threads == maxThreads) return;
            _threads++;
        }

        new Thread(Work) { IsBackground = true, Name = "actorquorum reader" }.UnsafeStart();
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task>? GetScheduledTasks() => null;

    private void Work()
    {
        while (Take() is { } task) TryExecuteTask(task);
    }

    private Task? Take()
    {
        lock (_tasks)
        {
            _idle++;
            var isSignalled = true;
            while (_tasks.Count == 0 && isSignalled) isSignalled = Monitor.Wait(_tasks, s_idleTime);
            _idle--;
            if (_tasks.TryDequeue(out var task)) return task;
            _threads--;
            return null;
        }
    }
}
