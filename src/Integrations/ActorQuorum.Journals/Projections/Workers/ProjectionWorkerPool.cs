using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Starts and stops the projection workers of one process, for <see cref="ProjectionProcess"/>. Only one task at a time may change the
/// pool, but any thread can read <see cref="Workers"/>.
/// </summary>
/// <param name="projection">The projection.</param>
/// <param name="onEnded">Called when a worker has stopped.</param>
internal sealed class ProjectionWorkerPool(ProjectionSettings projection, Action onEnded)
{
    private readonly List<WorkerHandle> _handles = [];

    public IReadOnlyList<ProjectionWorker> Workers { get; private set; } = [];

    /// <summary>The slices of all workers, including those that are finishing their last batch.</summary>
    public List<SliceRange> Slices => _handles.ConvertAll(handle => handle.Slices);

    /// <summary>Starts a worker. Cancelling <paramref name="lost"/>, which signals the loss of the lease, aborts its batch.</summary>
    public void Start(string offsetPrefix, SliceRange slices, long lease, Func<bool> mustRestart, CancellationToken lost)
    {
        var worker = new ProjectionWorker(projection with { Lease = lease }, offsetPrefix, slices) { MustRestart = mustRestart };
        var handle = new WorkerHandle(slices, worker, new(Scheduler.ContinueLater), new(Scheduler.ContinueLater));
        _handles.Add(handle);
        Workers = [.. Workers, worker];
        _ = Scheduler.Run(() => RunAsync(handle, lost));
    }

    /// <summary>Asks the workers whose slices are not in <paramref name="wanted"/> to stop, and removes those that have stopped.</summary>
    public void StopAllExcept(List<SliceRange> wanted)
    {
        foreach (var handle in _handles.Where(handle => !wanted.Contains(handle.Slices))) handle.StopRequested.TrySetResult();
        if (_handles.RemoveAll(handle => handle.Ended.Task.IsCompleted) > 0) Workers = _handles.ConvertAll(handle => handle.Worker);
    }

    public async Task StopAsync()
    {
        StopAllExcept([]);
        await Task.WhenAll(_handles.Select(handle => handle.Ended.Task)).AnyContext();
        StopAllExcept([]);
    }

    private async Task RunAsync(WorkerHandle handle, CancellationToken lost)
    {
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(lost);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(abort.Token);
        var working = Scheduler.Run(() => handle.Worker.RunAsync(stop.Token, abort.Token));
        await Task.WhenAny(working, handle.StopRequested.Task).AnyContext();
        await stop.SignalAsync().AnyContext();
        await working.WaitAsync(ProjectionSettings.StopGracePeriod, Scheduler.Time, lost)
            .AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        await abort.SignalAsync().AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        await working.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        handle.Ended.SetResult();
        onEnded();
    }

    private sealed record WorkerHandle(
        SliceRange Slices, ProjectionWorker Worker, TaskCompletionSource StopRequested, TaskCompletionSource Ended);
}
