namespace ActorQuorum.Scheduling;

/// <summary>
/// An asynchronous auto-reset event for a single consumer, which reads the current state after each wake-up. The consumer never continues
/// on the thread that sets the signal. Unlike <see cref="SemaphoreSlim"/>, it also works in the deterministic simulation (see
/// <see cref="SchedulingContext"/>).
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
