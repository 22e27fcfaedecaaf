using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Journals;

public sealed class WorkerOffsetsTests
{
    private const string Prefix = "p/";
    private readonly DiskJournalCluster _fixture = new();

    [Fact]
    public async Task One_worker_takes_over_from_more_than_a_transaction_can_hold_and_fences_them()
    {
        List<WorkerOffsets> many = [];
        for (var worker = 0; worker < 256; worker++)
        {
            many.Add(await WorkerOffsets.ClaimAsync(_fixture.Store, Prefix, SliceRange.ForWorker(worker, 256), default));
            await many[^1].TryCommitAsync(new StoreTransaction(), Advance(many[^1], 10 + worker), default);
        }

        var one = await WorkerOffsets.ClaimAsync(_fixture.Store, Prefix, SliceRange.All, default);

        one.Positions.Start.ToString().ShouldBe("0-1023:0:10");
        await Should.ThrowAsync<WorkerReplacedException>(many[0].TryCommitAsync(new StoreTransaction(), many[0].Positions, default));
        await one.TryCommitAsync(new StoreTransaction(), Advance(one, 300), default);
        (await _fixture.Store.RangeAsync(StoreRange.StartingWith(Prefix))).Entries.Single().Value.ToString().ShouldBe("0-1023:0:300");
    }

    [Fact]
    public async Task Offsets_that_lack_some_slices_are_refused()
    {
        await _fixture.Store.PutAsync($"{Prefix}0512", "512-1023:0:7");

        var error = await Should.ThrowAsync<InvalidDataException>(
            WorkerOffsets.ClaimAsync(_fixture.Store, Prefix, SliceRange.All, default));

        error.Message.ShouldContain("each slice once");
    }

    private static List<JournalPosition> Advance(WorkerOffsets worker, long offset) =>
        worker.Positions.ConvertAll(position => position.RaiseTo(JournalPosition.After(offset)));
}
