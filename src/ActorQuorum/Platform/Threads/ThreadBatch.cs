namespace ActorQuorum.Platform.Threads;

/// <summary>
/// A thread-local scope for a thread that handles many requests or responses in a row. It defers their common next step, such as waking an
/// actor, until the scope is disposed. Otherwise another thread would start on the first few items and split the batch. Do not await inside
/// the scope.
/// </summary>
internal readonly ref struct ThreadBatch(bool isOutermost)
{
    [ThreadStatic]
    private static Queue<Action>? s_deferredActions;

    [ThreadStatic]
    private static bool s_isOpen;

    public static ThreadBatch Begin()
    {
        var batch = new ThreadBatch(isOutermost: !s_isOpen);
        s_isOpen = true;
        return batch;
    }

    /// <summary>Runs an action at the end of this thread's batch. Returns false, and does nothing, if there is no batch.</summary>
    public static bool TryRunAfter(Action action)
    {
        if (s_isOpen) (s_deferredActions ??= new()).Enqueue(action);
        return s_isOpen;
    }

    public void Dispose()
    {
        if (!isOutermost) return;
        s_isOpen = false;
        while (s_deferredActions?.TryDequeue(out var action) == true) action();
    }
}
