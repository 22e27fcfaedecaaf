namespace ActorQuorum.Scheduling;

/// <summary>
/// A small dedicated thread pool for work that must run even when the .NET thread pool is starved, such as notifying a holder that its lock
/// is lost.
/// </summary>
/// <remarks>
/// A new thread is started whenever none is free, up to a limit, so that an application's slow callback does not delay other callbacks.
/// Idle threads exit after 10 seconds.
/// </remarks>
internal static class UrgentThreads
{
    private const int MaxThreads = 256;
    private static readonly TimeSpan s_maxIdleTime = TimeSpan.FromSeconds(10);

    private static readonly Queue<Action> s_work = [];
    private static int s_threads;
    private static int s_freeThreads;

    public static void Run(Action work)
    {
        if (SchedulingContext.Ambient is { } simulation)
        {
            simulation.Post(static work => ((Action)work!)(), work);
            return;
        }

        lock (s_work)
        {
            s_work.Enqueue(work);
            WakeOrStartThread();
        }
    }

    private static void WakeOrStartThread()
    {
        if (s_freeThreads > 0)
        {
            Monitor.Pulse(s_work);
        }
        else if (s_threads < MaxThreads)
        {
            new Thread(RunWorker) { IsBackground = true, Name = "actorquorum urgent" }.UnsafeStart();
            s_threads++;
            s_freeThreads++;
        }
    }

    private static void RunWorker()
    {
        while (Take() is { } work)
        {
            try
            {
                work();
            }
            catch (AggregateException)
            {
                // An application's cancellation callback has thrown. The other callbacks have run, and the exception must not crash the
                // process.
            }

            lock (s_work) s_freeThreads++;
        }
    }

    /// <summary>Waits for the next work item. Returns null if this thread has been idle for too long and should exit.</summary>
    private static Action? Take()
    {
        lock (s_work)
        {
            var isWoken = true;
            while (s_work.Count == 0 && isWoken) isWoken = Monitor.Wait(s_work, s_maxIdleTime);
            s_freeThreads--;
            if (!s_work.TryDequeue(out var work)) s_threads--;
            if (s_work.Count > 0) WakeOrStartThread();
            return work;
        }
    }
}
