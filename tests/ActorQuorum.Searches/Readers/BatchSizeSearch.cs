using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Searches.Lives;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Searches;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Readers;

/// <summary>A batch is committed whole or not at all. Its size halves after a failure, and doubles after eight successes.</summary>
internal sealed class BatchSizeSearch(Random random)
{
    private readonly JournalSite _site = new(random);
    private readonly ExecutionContext _outside = ExecutionContext.Capture()!;
    private Trouble _trouble;
    private int _attempts;

    private enum Trouble
    {
        None,
        ReadsOwnWrite,
        ActorReads,
        Throws,
        WritesTooMuch,
        SlowConflict,
        LastingConflict,
        Outage,
    }

    private QuorumStore Store => field ??= _site.Open("first");

    [SearchKind("batchsizes", seeds: 1)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 12, random => new BatchSizeSearch(random).RunAsync());

    private async Task RunAsync()
    {
        List<ProjectionProblem> log = [];
        var size = random.Next(4, 20);
        var isLogged = !random.OneIn(3);
        var plan = new ProjectionPlan("p", _site.Connect().Journal, Store, Tag: null, HandleAsync)
        {
            BatchSize = size, Failed = isLogged ? log.Add : null, IsInActor = () => _trouble == Trouble.ActorReads,
        };
        var runner = new BatchRunner(plan, SliceRange.All);
        var offsets = await WorkerOffsets.ClaimAsync(plan.Store, "offsets/", SliceRange.All, default);
        var successes = 0;
        HashSet<Trouble> warnings = [];
        for (var step = 1; step < 100; step++)
        {
            var count = random.Pick(0, 1, size, size);
            _trouble = count > 0 && random.OneIn(4) ? random.Pick(Enum.GetValues<Trouble>()) : Trouble.None;
            _attempts = 0;
            var before = _site.Revisions;
            var run = await Task.WhenAny(runner.TryRunAsync([.. new FoundEvent[count]], offsets, [JournalPosition.After(step)], default));
            _site.Stopped.Clear();
            bool? isCommitted = _trouble switch
            {
                Trouble.None or Trouble.ActorReads or Trouble.SlowConflict => true,
                Trouble.ReadsOwnWrite => count == 1,
                Trouble.WritesTooMuch when count > 1 => false,
                _ => null,
            };
            (run.IsFaulted ? (bool?)null : await run).ShouldBe(isCommitted, $"{_trouble} with {count} events");
            _attempts.ShouldBeLessThan(count == 0 ? 1 : 50);
            (_site.Revisions > before).ShouldBe(isCommitted == true);
            if (isLogged && _trouble == (count == 1 ? Trouble.ReadsOwnWrite : Trouble.ActorReads)) warnings.Add(_trouble);
            log.Count.ShouldBe(warnings.Count);

            var shrinks = isCommitted == false || _trouble is Trouble.Throws or Trouble.LastingConflict;
            if (shrinks) size = Math.Max(1, count / 2);
            if (shrinks) successes = 0;
            if (isCommitted == true && ++successes % 8 == 0) size = Math.Min(2 * size, plan.BatchSize);
            runner.Size.ShouldBe(size);
        }
    }

    private async Task HandleAsync(SliceRange slices, IReadOnlyList<FoundEvent> events, StoreTransaction writes, CancellationToken abort)
    {
        _attempts++;
        if (_trouble == Trouble.Throws || _attempts > 50) throw new IOException("no");
        for (var key = _trouble == Trouble.WritesTooMuch ? 200 : 1; key > 0; key--) writes.Put($"{key}", "");
        await _site.Open("first").GetAsync(_trouble == Trouble.ReadsOwnWrite ? "1" : "other", cancellationToken: abort);
        var reading = Task.CompletedTask;
        if (_trouble == Trouble.ActorReads)
            ExecutionContext.Run(_outside, _ => reading = Store.GetAsync("1", cancellationToken: abort), state: null);
        await reading;
        var isSlow = _trouble == Trouble.SlowConflict && _attempts == 1;
        if (isSlow) await PassAsync(random.Next(4, 8), abort);
        if (isSlow || _trouble == Trouble.LastingConflict) writes.WhenPresent("never");
        if (_trouble == Trouble.Outage) _site.Stopped.Add("first");
    }
}
