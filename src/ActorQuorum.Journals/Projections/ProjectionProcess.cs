using System.Globalization;
using ActorQuorum.Copies;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Runs this process's share of the workers of a projection. Each process keeps a leased key, and they deal the workers out in the order
/// of those keys. The newest process decides the number of workers, so a rollout can change it. Two processes can disagree for a moment.
/// The offsets fence one of them then.
/// </summary>
internal sealed class ProjectionProcess(ProjectionPlan plan, int workers, TimeSpan timeToLive)
{
    public const int MaxWorkers = SliceRange.Count;

    private readonly Dictionary<SliceRange, Running> _running = [];
    private readonly string _prefix = $"{ProjectionPlan.Root}{plan.Name}/processes/";
    private volatile ProjectionWorker[] _workers = [];
    private volatile Exception? _joinProblem;

    public TimeSpan Lag => _workers.Select(worker => worker.Lag).DefaultIfEmpty().Max();

    public Exception? Problem => _joinProblem ?? _workers.Select(worker => worker.Problem).FirstOrDefault(problem => problem is not null);

    public int Workers => _workers.Length;

    public async Task RunAsync(CancellationToken stop)
    {
        Bytes key = FormattableString.Invariant($"{_prefix}{Scheduler.NewId():x16}");
        var keeping = new LeasedKey(plan.Store, key, workers.ToString(CultureInfo.InvariantCulture), timeToLive, Scheduler.Time)
        {
            Stored = () => _joinProblem = null,
            Failed = error => plan.Failed?.Invoke(SliceRange.All, _joinProblem = error),
        }.KeepAsync(stop);
        await using (var processes = new LocalCopy(plan.Store, StoreRange.StartingWith(_prefix)))
            await FollowAsync(processes, key, stop).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        await RunOnlyAsync([]).AnyContext();
        await keeping.AnyContext();
    }

    private async Task FollowAsync(LocalCopy processes, Bytes key, CancellationToken stop)
    {
        await foreach (var state in processes.FollowAsync(stop).AnyContext())
        {
            List<StoreEntry> all = [.. state.Entries.Values];
            var place = all.FindIndex(entry => entry.Key == key);
            var wanted = all.MaxBy(entry => entry.CreateRevision)?.Value.ToString();
            if (!int.TryParse(wanted, CultureInfo.InvariantCulture, out var count) || count is < 1 or > MaxWorkers) count = workers;
            var own = Enumerable.Range(0, count).Where(worker => place >= 0 && worker % all.Count == place);
            await RunOnlyAsync([.. own.Select(worker => SliceRange.ForWorker(worker, count))]).AnyContext();
        }
    }

    private async Task RunOnlyAsync(List<SliceRange> wanted)
    {
        var leaving = _running.Where(running => !wanted.Contains(running.Key)).ToList();
        foreach (var (_, running) in leaving) await running.Stop.SignalAsync().AnyContext();
        foreach (var (slices, running) in leaving)
        {
            await running.Task.AnyContext();
            running.Stop.Dispose();
            _running.Remove(slices);
        }

        foreach (var slices in wanted.Where(slices => !_running.ContainsKey(slices)))
        {
            var worker = new ProjectionWorker(plan, slices);
            var stop = new CancellationTokenSource();
            _running[slices] = new(worker, stop, Scheduler.Run(() => worker.RunAsync(stop.Token)));
        }

        _workers = [.. _running.Values.Select(running => running.Worker)];
    }

    private sealed record Running(ProjectionWorker Worker, CancellationTokenSource Stop, Task Task);
}
