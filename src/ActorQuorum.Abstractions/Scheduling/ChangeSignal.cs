namespace ActorQuorum.Scheduling;

/// <summary>
/// Wakes one reader, which must then read the current state. The reader never continues on the thread that sets the signal.
/// Unlike <see cref="SemaphoreSlim"/>, it works in a <see cref="SchedulingContext"/>.
/// </summary>
internal sealed class ChangeSignal
{
    private TaskCompletionSource _next = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Set() => Volatile.Read(ref _next).TrySetResult();

    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        using (cancellationToken.UnsafeRegister(static signal => ((ChangeSignal)signal!).Set(), this)) await _next.Task.AnyContext();
        Interlocked.Exchange(ref _next, new(TaskCreationOptions.RunContinuationsAsynchronously));
        cancellationToken.ThrowIfCancellationRequested();
    }
}
