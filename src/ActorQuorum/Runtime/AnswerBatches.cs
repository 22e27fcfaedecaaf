using System.Collections.Concurrent;

namespace ActorQuorum.Runtime;

/// <summary>
/// Delivers answers back to back on the same thread, so that the client-facing server can send many responses together. With 64 clients
/// on two CPUs, this makes reads about 20% faster.
/// </summary>
internal sealed class AnswerBatches : IThreadPoolWorkItem
{
    // The backlog per thread above which another thread is started.
    private const int AnswersPerThread = 64;

    private readonly ConcurrentQueue<(LocalRequest Request, LocalAnswer Answer)> _answers = new();
    private int _waiting;
    private int _threads;

    /// <summary>Queues an answer for delivery. The request's continuation runs inline and must not block.</summary>
    public void Add(LocalRequest request, in LocalAnswer answer)
    {
        _answers.Enqueue((request, answer));
        var waiting = Interlocked.Increment(ref _waiting);
        var threads = Volatile.Read(ref _threads);
        if (threads == 0 || waiting > threads * AnswersPerThread) TryStart(threads);
    }

    void IThreadPoolWorkItem.Execute()
    {
        while (_answers.TryDequeue(out var next))
        {
            Interlocked.Decrement(ref _waiting);
            next.Request.Deliver(next.Answer);
        }

        // Check the queue again, because a concurrent Add may have seen this thread as running and not started another.
        if (Interlocked.Decrement(ref _threads) == 0 && !_answers.IsEmpty) TryStart(0);
    }

    private void TryStart(int threads)
    {
        if (Interlocked.CompareExchange(ref _threads, threads + 1, threads) == threads)
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }
}
