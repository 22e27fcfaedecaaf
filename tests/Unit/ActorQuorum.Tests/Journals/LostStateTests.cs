using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Tests.Journals.Fakes;

namespace ActorQuorum.Tests.Journals;

/// <summary>The checks that keep an actor from losing its last snapshot, or from outliving it.</summary>
[Trait("Kind", "gate")]
public sealed class LostStateTests
{
    private const string Id = "a";

    [Fact]
    public void An_actor_without_events_has_lost_its_state_when_its_snapshot_is_erased() => FakeJournal.Run(1, rounds: 1, async random =>
    {
        var process = new FakeJournal(random).Connect();
        var actor = await process.StartAsync(Id);
        (await actor.Incarnation.HasLostStateAsync(default)).ShouldBeFalse();
        await actor.SaveAsync([1]);
        (await actor.Incarnation.HasLostStateAsync(default)).ShouldBeFalse();

        await process.EraseAsync(Id, default);

        (await actor.Incarnation.HasLostStateAsync(default)).ShouldBeTrue();
    });

    [Theory]
    [InlineData("stored")]
    [InlineData("deleted by the actor")]
    [InlineData("deleted by a tool")]
    [InlineData("never written")]
    public void After_a_failed_save_the_last_snapshot_stays_unless_the_events_are_stored(string events) => FakeJournal.Run(
        1, rounds: 1, async random =>
    {
        var site = new FakeJournal(random);
        var process = site.Connect();
        var actor = await process.StartAsync(Id);
        if (events != "never written") await actor.PersistAsync(1, 2);
        await actor.SaveAsync([1, 2]);
        if (events == "deleted by the actor") await actor.DeleteEventsAsync(2);
        if (events == "deleted by a tool") await new IdDeleter(process.Journal, Id, actor: null).DeleteAsync(2, mayExceed: null, default);
        var deleter = new SnapshotDeleter(process.Snapshots, Id, actor.Incarnation) { FollowsFailedSave = true };

        (await FakeJournal.SucceedsAsync(deleter.DeleteAsync(SnapshotCriteria.All, default))).ShouldBe(events == "stored");

        (actor.Incarnation.Snapshot is null).ShouldBe(events == "stored");
        (await site.RecoverAsync(Id)).ShouldBe([1, 2]);
    });
}
