namespace ActorQuorum.Platform.Threads;

/// <summary>
/// Runs blocking disk I/O outside the actors, one job at a time. It is an interface so that the simulator can run jobs in virtual time.
/// </summary>
internal interface IDiskThread
{
    /// <summary>
    /// Starts a job that runs the three actions in order. Submit the next job only after <paramref name="done"/> has been called. An
    /// exception stops the node.
    /// </summary>
    void Run(Action write, Action flush, Action done);

    /// <summary>Lets the thread exit after its current job, without waiting for it.</summary>
    void Abandon()
    {
    }
}

/// <summary>
/// A dedicated thread that writes and flushes, so that no actor waits for the disk. After a job, the thread briefly runs the actors'
/// <see cref="EventLoop"/> itself ("lending"), so that the actor handles the completion without another thread switch.
/// </summary>
internal sealed class DiskThread : IDiskThread, IDisposable
{
    private readonly ActorLifetime _lifetime;
    private readonly Thread _thread;
    private readonly WakeSignal _hasJob = new();
    private readonly Action _wake;
    private (Action Write, Action Flush, Action Done) _job;
    private volatile bool _isDisposed;

    public DiskThread(ActorLifetime lifetime, string name)
    {
        _lifetime = lifetime;
        _wake = _hasJob.Set;
        _thread = new Thread(Work) { IsBackground = true, Name = $"actorquorum {name}" };
        _thread.Start();
    }

    /// <summary>How long <see cref="Dispose"/> waits for the current job.</summary>
    public TimeSpan MaxStopTime { get; init; } = Timeout.InfiniteTimeSpan;

    public void Run(Action write, Action flush, Action done)
    {
        if (_isDisposed) return;
        _job = (write, flush, done);

        // Wake the disk thread only after the actors' current work, because the woken thread may preempt this one. That lets a leader send
        // its AppendEntries messages first, whose round trip takes longer than its own write.
        EventLoop.RunAfterWork(_wake);
    }

    /// <summary>Waits for the current job to finish. Later jobs are ignored.</summary>
    public void Dispose()
    {
        if (_isDisposed) return;
        Abandon();
        if (Thread.CurrentThread != _thread) _thread.Join(MaxStopTime);
    }

    public void Abandon()
    {
        _isDisposed = true;
        _hasJob.Set();
    }

    private void Work()
    {
        while (true)
        {
            _hasJob.Wait();
            if (_isDisposed) return;
            _lifetime.Guard(RunJob);
        }
    }

    private void RunJob()
    {
        var (write, flush, done) = _job;
        _job = default;
        write();
        flush();
        EventLoop.Lend();
        try
        {
            done();
        }
        finally
        {
            // If the done callback has already submitted the next job, this thread must run that job, so leave the actors to the thread
            // pool.
            EventLoop.EndLending(hasTime: _job.Write is null);
        }
    }
}
