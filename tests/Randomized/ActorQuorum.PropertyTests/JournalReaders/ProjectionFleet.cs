using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

internal sealed record FleetMember(ProjectionProcess Process, int Workers, CancellationTokenSource Stop, Task Running)
{
    public ProjectionStatus Status => Process.Status;
}

/// <summary>The processes of one projection, and the read model that they must make. It has a key for each event.</summary>
internal sealed class ProjectionFleet(Random random, QuorumStore store, ModelJournal journal, string viewPrefix = "view/")
{
    public const string Name = "p";
    public const int MaxLagSeconds = 6;

    private readonly List<SliceRange> _busy = [];
    private readonly List<string> _violations = [];

    public List<FleetMember> Members { get; } = [];

    public List<ModelEvent> Expected { get; } = [];

    public List<ProjectionProblem> Log { get; } = [];

    public ProjectionAdmin Admin => new(journal.Connect(isReader: false));

    public string? Tag { get; set; } = random.Pick(null, "t");

    public int Version { get; set; }

    public bool ContinuesAfterRestore { get; } = random.OneIn(2);

    public int BatchSize { get; } = random.Pick(1, 4, 32);

    public Func<FoundEvent, StoreTransaction, CancellationToken, Task>? OnEvent { get; set; }

    private string Health => $"{journal.Clusters.Count} clusters: {string.Join(" | ", Members.Select(next => next.Status.Problem?.Text))}";

    public async Task JoinAsync(JournalRouter? router = null)
    {
        var projection = new ProjectionSettings(Name, router ?? journal.Connect(), store, Tag, HandleAsync)
        {
            BatchSize = BatchSize, MaxLag = TimeSpan.FromSeconds(MaxLagSeconds), MaxBackoff = TimeSpan.FromSeconds(1),
            ContinuesAfterRestore = ContinuesAfterRestore, Failed = Log.Add, Version = Version, AcceptsDeletedEvents = true,
            HandleErasureAsync = _ => Task.CompletedTask,
        };
        var workers = random.Next(1, 5);
        var process = new ProjectionProcess(projection, workers, TimeSpan.FromSeconds(10));
        var stop = new CancellationTokenSource();
        Members.Add(new(process, workers, stop, process.RunAsync(stop.Token, default)));
        process.Status.Problem.ShouldNotBeNull();
        await process.Started.WaitAsync(TimeSpan.FromSeconds(10), Scheduler.Time);
        (await Admin.ListNamesAsync(default)).ShouldBe([Name]);
    }

    public async Task LeaveAsync(params List<FleetMember> leaving)
    {
        foreach (var member in leaving) await member.Stop.SignalAsync();
        await Task.WhenAll(leaving.Select(member => member.Running)).WaitAsync(TimeSpan.FromSeconds(24), Scheduler.Time);
        leaving.ShouldAllBe(member => member.Status.Workers == 0);
        Members.RemoveAll(leaving.Contains);
    }

    public Task LeaveAllAsync() => LeaveAsync([.. Members]);

    public async Task<List<ModelEvent>> WriteAsync(string? id = null, string? tag = null)
    {
        var events = (await journal.WriteAsync(id, tag)).FindAll(next => next.Matches(Tag));
        Expected.AddRange(events);
        return events;
    }

    public Task RebuildAsync() => RebuildAsync(query: null);

    public async Task RebuildAsync(QueryChoice? query)
    {
        foreach (var entry in await ReadViewAsync()) await store.DeleteAsync(entry.Key);
        Expected.Clear();
        Expected.AddRange(journal.Events.Where(next => next.Matches(Tag)));
        await Admin.RequestResumeAsync(Name, JournalPosition.Start, default, query);
    }

    public async Task CheckViewAsync(params IEnumerable<ModelEvent> missing)
    {
        var view = (await ReadViewAsync()).ToDictionary(entry => entry.Value.ToString());
        var expected = Expected.Except(missing).ToList();
        string.Join(' ', view.Keys).ShouldBe(string.Join(' ', expected.Select(next => next.Name)), Health);
        view.Values.ShouldAllBe(entry => entry.Version == 1);
        foreach (var events in expected.GroupBy(next => next.Id)) events.Select(next => view[next.Name].ModRevision).ShouldBeInOrder();
        _violations.ShouldBeEmpty();
    }

    public async Task CheckHealthyAsync()
    {
        await PassAsync(1.5);
        await WithinAsync(15, () => Members.TrueForAll(next => next.Status.Problem is null && next.Status.Lag == default), () => Health);
        await PassAsync(2.5);
        Members.ShouldAllBe(member => member.Status.Problem == null && !member.Status.IsLate, Health);
        Members.Sum(member => member.Status.Workers).ShouldBe(Members[^1].Workers);
        (Members.Max(member => member.Status.Workers) - Members.Min(member => member.Status.Workers)).ShouldBeLessThan(2);
        await CheckViewAsync();
        var report = await Admin.DescribeAsync(Name, default);
        report.Next.ShouldBeNull();
        report.Clusters.ShouldAllBe(stored => stored.MayBeWorking && stored.Problem.Length == 0 && stored.Subscription.Tag == Tag);

        var revision = await store.PutAsync("mark", "");
        var requests = journal.Requests;
        await PassAsync(1);
        (await store.PutAsync("mark", "")).ShouldBe(revision + 1, "an idle projection writes nothing");
        (journal.Requests - requests).ShouldBeLessThan(12 * Members.Count * journal.Clusters.Count);
    }

    /// <summary>Each process must come to name a problem, and must not seem healthy while it lasts.</summary>
    public async Task CheckProblemAsync(string words, bool needsDecision = false)
    {
        await WithinAsync(12, () => Members.TrueForAll(member => Names(member.Status.Problem)), () => $"'{words}' with {Health}");
        for (var sample = 0; sample < 40; sample++)
        {
            await PassAsync(0.05);
            Members.TrueForAll(member => member.Status.Problem is not null).ShouldBeTrue($"'{words}' must stay with {Health}");
        }

        if (needsDecision) Log.ShouldContain(problem => problem.NeedsDecision);

        bool Names(ProjectionProblem? problem) =>
            problem?.NeedsDecision == needsDecision && problem.Text.Contains(words, StringComparison.Ordinal);
    }

    private async Task<IEnumerable<StoreEntry>> ReadViewAsync() =>
        (await store.RangeAsync(StoreRange.StartingWith(viewPrefix), 1000)).Entries;

    private async Task HandleAsync(HandlerCall call)
    {
        var (slices, events, writes, abort) = call;
        if (_busy.Exists(other => other.Contains(slices.First) || slices.Contains(other.First))) _violations.Add($"two work on {slices}");
        if (events.Count == 0 || events.Count > BatchSize) _violations.Add($"a batch has {events.Count} events");
        _busy.Add(slices);
        try
        {
            foreach (var found in events)
            {
                if (OnEvent is { } handle) await handle(found, writes, abort);
                writes.Put(viewPrefix + found.Event.Manifest, found.Event.Manifest);
            }
        }
        finally
        {
            _busy.Remove(slices);
        }
    }
}
