using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Projection workers claim random slices concurrently. Each slice must keep exactly its committed offsets, and a worker that has lost a
/// slice must commit nothing.
/// </summary>
internal sealed class WorkerOffsetProperties(Random random)
{
    private const string Prefix = "offsets/";

    private readonly FakeJournal _site = new(random);
    private readonly (long First, long Second)[] _offsets = new (long, long)[SliceRange.Count];
    private readonly WorkerOffsets?[] _owners = new WorkerOffsets?[SliceRange.Count];
    private readonly List<WorkerOffsets> _workers = [];
    private int _end = 3;

    [PropertyTest("projection-offsets", seeds: 2)]
    public static void Only_the_owner_of_a_slice_commits_its_offset(ulong seed) =>
        FakeJournal.Run(seed, rounds: 1, random => new WorkerOffsetProperties(random).RunAsync());

    private static IEnumerable<int> List(SliceRange slices) => Enumerable.Range(slices.First, slices.Last - slices.First + 1);

    private async Task RunAsync()
    {
        // One transaction cannot join so many keys.
        var many = random.Next(130, 150);
        for (var worker = 0; worker < many; worker++) await ClaimAsync(SliceRange.ForWorker(worker, many));
        await ClaimAsync(SliceRange.All);
        for (var step = 0; step < 150; step++)
        {
            var count = random.Next(1, 6);
            if (random.OneIn(2)) await ClaimAsync(SliceRange.ForWorker(random.Next(count), count));
            await CommitAsync();
            var stored = await _site.Open("first").RangeAsync(StoreRange.StartingWith(Prefix), SliceRange.Count);
            var offsets = WorkerOffsets.Read(Prefix, stored.Entries)
                .SelectMany(position => List(position.Slices), (position, _) => (position.GetOffset(0), position.GetOffset(1)));
            Check.Equal(_offsets, [.. offsets]);
        }
    }

    private async Task ClaimAsync(SliceRange slices)
    {
        var hook = _workers.Count > 0 ? _site.Overtake(CommitAsync, within: 2) : null;
        var worker = await WorkerOffsets.ClaimAsync(_site.Open("first", hook), Prefix, slices, default);
        _workers.Add(worker);
        foreach (var slice in List(slices)) _owners[slice] = worker;
        worker.Positions.Start.Slices.ShouldBe(slices);
        var start = worker.Positions.Start.GetOffset(0);
        start.ShouldBe(List(slices).Min(slice => _offsets[slice].First));
        foreach (var id in random.Few(10, () => $"{random.Next()}").Where(id => slices.Contains(SliceRange.GetSlice(id))))
        {
            var handled = _offsets[SliceRange.GetSlice(id)].First;
            var offset = Math.Max(start + 1, handled + random.Next(2));
            worker.Positions.HavePassed(new(offset, id, null!)).ShouldBe(offset <= handled);
        }
    }

    private async Task CommitAsync()
    {
        var worker = random.Pick(_workers.TakeLast(3).ToList());
        var own = List(worker.Positions.Start.Slices).ToList();
        var first = _end - random.Next(4);
        var second = _end++ - random.Next(4);
        var holds = !random.OneIn(5);
        var writes = holds ? new() : new StoreTransaction().WhenPresent("never");
        var reached = JournalPosition.After(first).With(1, second);
        var commit = worker.TryCommitAsync(writes, worker.Positions.ConvertAll(position => position.RaiseTo(reached)), default);
        if (own.Exists(slice => _owners[slice] != worker))
        {
            (await Record.ExceptionAsync(() => commit)).ShouldBeOfType<WorkerReplacedException>();
            return;
        }

        (await commit).ShouldBe(holds);
        foreach (var slice in holds ? own : [])
            _offsets[slice] = (Math.Max(_offsets[slice].First, first), Math.Max(_offsets[slice].Second, second));
    }
}
