using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;

namespace ActorQuorum.Tests.Support;

/// <summary>The journal's classes in one process. Each event has the tag "t", and its id and number as its payload.</summary>
internal sealed class JournalProcess
{
    public JournalProcess(JournalRouter router)
    {
        Router = router;
        Reader = new(router, isUrgent: true);
        Writer = new(router);
    }

    public JournalRouter Router { get; }

    public MultiClusterEventReader Reader { get; }

    public MultiClusterWriter Writer { get; }

    public MultiClusterQueries Queries => new(Router, IsLive: false);

    public static RecordWrite Record(string id, long first, int count = 1) =>
        TestEvents.Record(id, first, "t", Enumerable.Range(0, count).Select(i => $"payload of {id} {first + i}"));

    public Task WriteAsync(string id, long first, int count = 1) => Writer.WriteAsync(Record(id, first, count));

    public async Task WriteAllAsync(IEnumerable<string> ids, long number)
    {
        var writes = ids.Select(id => Record(id, number)).ToList();
        await Writer.WriteInOrderAsync(writes);
        writes.ShouldAllBe(write => write.Task.IsCompletedSuccessfully);
    }

    public Task DeleteAsync(string id, long to) => new IdDeleter(Router, id, actor: null).DeleteAsync(to, mayExceed: null, default);

    public async Task<long[]> RecoverAsync(string id, long from = 1)
    {
        var recovery = await IdRecovery.BeginAsync(Router, new(id), default);
        var pages = recovery.ReplayAsync(from, recovery.HighestSequenceNr, default);
        return await pages.SelectMany(page => page).Select(next => next.SequenceNr).ToArrayAsync();
    }

    public async Task<List<FoundEvent>> QueryAsync(string offset = "0", SliceRange? slices = null) =>
        await (Queries with { Slices = slices ?? SliceRange.All }).ByTagAsync("t", JournalPosition.Parse(offset)!)
            .SelectMany(page => page).ToListAsync();
}
