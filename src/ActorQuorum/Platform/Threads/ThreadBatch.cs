namespace ActorQuorum.Platform.Threads;

/// <summary>
/// Marks a thread that is handling many requests or answers in a row. Their common next step, such as a message, waits for the last one.
/// Another thread would begin with the first few, and split the batch. Dispose the mark without an await in between.
/// </summary>
internal readonly ref struct ThreadBatch(bool isOutermost)
{
    [ThreadStatic]
    private static Queue<Action>? s_after;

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
        if (s_isOpen) (s_after ??= new()).Enqueue(action);
        return s_isOpen;
    }

    public void Dispose()
    {
        if (!isOutermost) return;
        s_isOpen = false;
        while (s_after?.TryDequeue(out var action) == true) action();
    }
}
