using System.Collections.Concurrent;
using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// Completes the server's requests back to back on a few thread pool threads, so that the server can send many responses in one write. The
/// actors' event loop and the peer sockets use the same pool, so a backlog of completions waits in this queue, where it cannot delay
/// heartbeats.
/// </summary>
/// <param name="maxThreads">The maximum number of threads that complete requests at the same time.</param>
/// <param name="time">Measures how long a batch has run.</param>
/// <param name="schedule">Adds a work item to the end of the thread pool's queue.</param>
internal sealed class CompletionBatcher(int maxThreads, TimeProvider time, Action<IThreadPoolWorkItem> schedule) : IThreadPoolWorkItem
{
    /// <summary>After this time, a batch returns its thread to the pool.</summary>
    public static readonly TimeSpan TimeSlice = TimeSpan.FromMilliseconds(2);

    // The backlog per thread above which another thread is started.
    private const int CompletionsPerThread = 64;

    private readonly ConcurrentQueue<LocalRequest> _completions = new();
    private int _waiting;
    private int _threads;

    public CompletionBatcher()
        : this(Environment.ProcessorCount, TimeProvider.System, Schedule)
    {
    }

    private Action Start => field ??= () => schedule(this);

    /// <summary>Queues a request whose result is ready. Its continuation runs inline and must not block.</summary>
    public void Add(LocalRequest request)
    {
        _completions.Enqueue(request);
        var waiting = Interlocked.Increment(ref _waiting);
        var threads = Volatile.Read(ref _threads);
        if (threads == 0 || (threads < maxThreads && waiting > threads * CompletionsPerThread)) TryStart(threads);
    }

    void IThreadPoolWorkItem.Execute()
    {
        using var batch = ThreadBatch.Begin();
        var startedAt = time.GetTimestamp();
        while (_completions.TryDequeue(out var next))
        {
            Interlocked.Decrement(ref _waiting);
            next.Execute();
            if (time.GetElapsedTime(startedAt) < TimeSlice) continue;
            schedule(this);
            return;
        }

        // Check the queue again, because a concurrent Add may have seen this thread as running and not started another.
        if (Interlocked.Decrement(ref _threads) == 0 && !_completions.IsEmpty) TryStart(0);
    }

    private static void Schedule(IThreadPoolWorkItem work) => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);

    private void TryStart(int threads)
    {
        // Start after the event loop's current work, which may produce more results for the same batch.
        if (Interlocked.CompareExchange(ref _threads, threads + 1, threads) == threads) EventLoop.RunAfterWork(Start);
    }
}
