namespace ActorQuorum.Platform.Threads;

/// <summary>The lifetime of a node's actors. It ends when the node is stopped, or at the first failure (fail-stop).</summary>
internal sealed class ActorLifetime
{
    private readonly TaskCompletionSource _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _hasEnded;

    /// <summary>Completes when the node has stopped. Faults if the node failed.</summary>
    public Task Completion => _completion.Task;

    /// <summary>Whether the actors no longer handle messages.</summary>
    public bool HasEnded => _hasEnded;

    public Exception? Failure { get; private set; }

    /// <summary>Optionally translates the first failure into an exception that names its root cause.</summary>
    public Func<Exception, Exception>? Explain { get; set; }

    /// <summary>Stops all actors because of a failure. Only the first failure is recorded.</summary>
    public void Fail(Exception cause)
    {
        _hasEnded = true;
        if (!_completion.Task.IsCompleted) cause = Explain?.Invoke(cause) ?? cause;
        Failure ??= cause;
        _completion.TrySetException(cause);
    }

    /// <summary>Stops all actors normally.</summary>
    public void End()
    {
        _hasEnded = true;
        _completion.TrySetResult();
    }

    /// <summary>Runs work outside the actors. An exception stops the node, but not the process.</summary>
    public void Guard(Action work)
    {
        if (_hasEnded) return;
        try
        {
            work();
        }
        catch (Exception cause)
        {
            // Fail-stop: any failure ends the node, but not the process.
            Fail(cause);
        }
    }
}
