using ActorQuorum.Commands;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>
/// The snapshot that an actor relies on vanishes from any of its clusters. Until the actor saves another snapshot, its deletes must be
/// rejected, because the remaining data can still rebuild the state.
/// </summary>
internal sealed class LostSnapshotProperties(Random random)
{
    private readonly IdHistory _history = new(random, FeatureLevel.Current);

    private FakeJournal Site => _history.Site;

    [PropertyTest("journal-lost-snapshots", seeds: 1)]
    public static void No_delete_relies_on_a_lost_snapshot(ulong seed) =>
        FakeJournal.Run(seed, rounds: 12, random => new LostSnapshotProperties(random).RunAsync());

    private Task RunAsync() => _history.RunAsync(async () =>
    {
        await _history.DoAsync(_history.SaveAsync, _history.TrimAsync);
        if (random.OneIn(3)) await _history.DoAsync(Site.GrowAsync);
        await _history.WriteAsync();
        var actor = await _history.SaveAsync();
        if (random.OneIn(3)) await _history.DoAsync(Site.GrowAsync);
        var saved = actor.State.Length;
        var id = KeyName.Of(_history.Id);
        var snapshots = Site.Connect().Snapshots;
        var topology = await snapshots.Router.RequireAllAsync(default);
        var listed = (await snapshots.ListMetadataAsync(topology, id, SnapshotCriteria.All, default))[0];
        (await snapshots.ReadWholeAsync(id, listed, default)).ShouldNotBeNull();

        // An export must not take the snapshot of another incarnation for the one that it has listed.
        var key = Site.Keys[^1].Snapshot(id, saved);
        var foreign = ListActor.ToSnapshot([]) with { LastEvent = new(saved, WriterHash: 1), Journal = Site.Keys[0].Prefix };
        Site[listed.Cluster.Name].Put(key, foreign.Encode().Span);
        (await snapshots.ReadWholeAsync(id, listed, default)).ShouldBeNull();
        Site[listed.Cluster.Name].Delete(new(key.Memory, default));
        (await snapshots.ReadWholeAsync(id, listed, default)).ShouldBeNull();

        Func<Task>[] deletes = [() => actor.DeleteEventsAsync(saved), () => actor.DeleteSnapshotsAsync(saved - 1)];
        random.Shuffle(deletes);
        foreach (var delete in deletes) await RequireRefusedAsync(delete);
        await _history.StartAsync();
        await actor.SaveAsync(actor.State);
        foreach (var delete in deletes) await delete();
        Site.List("es").Count.ShouldBe(1);
        await _history.StartAsync();
    });

    private async Task RequireRefusedAsync(Func<Task> delete)
    {
        var before = Site.List("es");
        (await Record.ExceptionAsync(delete)).ShouldBeOfType<QuorumException>().Message.ShouldContain("relies on is gone");
        Site.List("es").ShouldBe(before);
    }
}
