using ActorQuorum.Journals.Growth;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Starts and stops the projection workers of one process, for <see cref="ProjectionProcess"/>. Only one task at a time may change the
/// pool, but any thread can read <see cref="Workers"/>.
/// </summary>
/// <param name="plan">The projection.</param>
/// <param name="onEnded">Called when a worker has stopped.</param>
internal sealed class WorkerCrew(ProjectionPlan plan, Action onEnded)
{
    private readonly List<Member> _members = [];

    public IReadOnlyList<ProjectionWorker> Workers { get; private set; } = [];

    /// <summary>The slices of all workers, including those that are finishing their last batch.</summary>
    public List<SliceRange> Slices => _members.ConvertAll(member => member.Slices);

    /// <summary>Starts a worker. Cancelling <paramref name="lost"/>, which signals the loss of the lease, aborts its batch.</summary>
    public void Start(string offsetPrefix, SliceRange slices, long lease, Func<Registration, bool> mustRestart, CancellationToken lost)
    {
        var worker = new ProjectionWorker(plan with { Lease = lease }, offsetPrefix, slices) { MustRestart = mustRestart };
        var member = new Member(slices, worker, new(Scheduler.ContinueLater), new(Scheduler.ContinueLater));
        _members.Add(member);
        Workers = [.. Workers, worker];
        _ = Scheduler.Run(() => RunAsync(member, lost));
    }

    /// <summary>Asks the workers whose slices are not in <paramref name="wanted"/> to stop, and removes those that have stopped.</summary>
    public void Keep(List<SliceRange> wanted)
    {
        foreach (var member in _members.Where(member => !wanted.Contains(member.Slices))) member.Dismissed.TrySetResult();
        if (_members.RemoveAll(member => member.Ended.Task.IsCompleted) > 0) Workers = _members.ConvertAll(member => member.Worker);
    }

    public async Task StopAsync()
    {
        Keep([]);
        await Task.WhenAll(_members.Select(member => member.Ended.Task)).AnyContext();
        Keep([]);
    }

    private async Task RunAsync(Member member, CancellationToken lost)
    {
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(lost);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(abort.Token);
        var working = Scheduler.Run(() => member.Worker.RunAsync(stop.Token, abort.Token));
        await Task.WhenAny(working, member.Dismissed.Task).AnyContext();
        await stop.SignalAsync().AnyContext();
        await working.WaitAsync(ProjectionPlan.Grace, Scheduler.Time, lost).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        await abort.SignalAsync().AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        await working.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        member.Ended.SetResult();
        onEnded();
    }

    private sealed record Member(SliceRange Slices, ProjectionWorker Worker, TaskCompletionSource Dismissed, TaskCompletionSource Ended);
}
