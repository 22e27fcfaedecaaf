namespace ActorQuorum.Node.Backups;

/// <summary>
/// Runs the blocking file operations of <see cref="AutomaticBackups"/> on a background thread, one step at a time, with a watchdog. A step
/// that reports no progress for 30 seconds is abandoned. Later steps fail until it has returned, so that a hung disk blocks at most one
/// thread.
/// </summary>
internal sealed class BackupThread(TimeProvider time, CancellationToken stopping)
{
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(30);

    private volatile Task _step = Task.CompletedTask;
    private volatile TaskCompletionSource? _stalled;
    private long _progressAt;
    private string _path = "";

    /// <summary>Completes when the current step has returned.</summary>
    public Task Idle => _step;

    public void OnProgress() => Volatile.Write(ref _progressAt, time.GetTimestamp());

    /// <summary>Abandons the current step if it has stalled. The owner calls this on a timer.</summary>
    public void AbandonIfStalled()
    {
        var stalled = _stalled;
        if (time.GetElapsedTime(Volatile.Read(ref _progressAt)) >= StallTimeout) stalled?.TrySetResult();
    }

    /// <summary>Runs one step and returns its result.</summary>
    /// <param name="path">The path that the step uses, for messages.</param>
    /// <param name="step">The work. Its token is cancelled when it is abandoned.</param>
    /// <exception cref="IOException">This step or an earlier one hangs.</exception>
    public async Task<T> RunAsync<T>(string path, Func<CancellationToken, T> step)
    {
        if (!_step.IsCompleted) throw CreateError();
        _path = path;
        OnProgress();
        _stalled = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using var abandon = new CancellationTokenSource();
        var token = abandon.Token;
        var running = Task.Factory.StartNew(
            () => step(token), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        _step = running;
        await Task.WhenAny(running, _stalled.Task.WaitAsync(stopping)).ConfigureAwait(false);

        // Completing the task also releases its registration with the stopping token.
        _stalled.TrySetResult();
        if (running.IsCompleted) return await running.ConfigureAwait(false);
        await abandon.CancelAsync().ConfigureAwait(false);
        stopping.ThrowIfCancellationRequested();
        throw CreateError();
    }

    private IOException CreateError() => new($"the disk of {_path} has not responded for {StallTimeout.TotalSeconds:0} s");
}
