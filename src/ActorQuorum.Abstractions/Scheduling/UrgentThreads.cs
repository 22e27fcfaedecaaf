namespace ActorQuorum.Scheduling;

/// <summary>
/// Runs work that cannot wait for a busy thread pool, such as the signal that a lock is lost. Waiting work always has a free thread, up
/// to a limit, so a user's slow callback delays no other. There are no threads while there is no work.
/// </summary>
internal static class UrgentThreads
{
    private const int MaxThreads = 256;
    private static readonly TimeSpan s_maxIdleTime = TimeSpan.FromSeconds(10);

    private static readonly Queue<Action> s_work = [];
    private static int s_threads;
    private static int s_freeThreads;

    public static void Run(Action work)
    {
        lock (s_work)
        {
            s_work.Enqueue(work);
            ProvideThread();
        }
    }

    private static void ProvideThread()
    {
        if (s_freeThreads > 0)
        {
            Monitor.Pulse(s_work);
        }
        else if (s_threads < MaxThreads)
        {
            new Thread(Serve) { IsBackground = true, Name = "actorquorum urgent" }.UnsafeStart();
            s_threads++;
            s_freeThreads++;
        }
    }

    private static void Serve()
    {
        while (Take() is { } work)
        {
            try
            {
                work();
            }
            catch (AggregateException)
            {
                // A user's callback has thrown during a cancellation. The other callbacks have run, and the process must go on.
            }

            lock (s_work) s_freeThreads++;
        }
    }

    /// <summary>Returns null if this thread should end.</summary>
    private static Action? Take()
    {
        lock (s_work)
        {
            var isWoken = true;
            while (s_work.Count == 0 && isWoken) isWoken = Monitor.Wait(s_work, s_maxIdleTime);
            s_freeThreads--;
            if (!s_work.TryDequeue(out var work)) s_threads--;
            if (s_work.Count > 0) ProvideThread();
            return work;
        }
    }
}
