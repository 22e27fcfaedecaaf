using Akka.Persistence;
using Akka.Persistence.Fsm;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

public sealed class SnapshotStoreTests(SharedNode shared) : PluginTestBase(shared)
{
    [Fact]
    public async Task The_newest_snapshot_that_matches_the_criteria_is_loaded()
    {
        await SaveFiveAsync();
        const long Any = long.MaxValue;
        (SnapshotSelectionCriteria Criteria, long To, string? Expected)[] cases =
        [
            (SnapshotSelectionCriteria.Latest, Any, "s5"), (new(3), Any, "s3"), (SnapshotSelectionCriteria.Latest, 3, "s3"),
            (new(4, Day(2)), Any, "s2"), (new(Any, Day(4)), 3, "s3"), (new(0), Any, null), (new(Any, Day(1).AddTicks(-1)), Any, null),
            (new(Any, Day(2), minSequenceNr: 3), Any, null), (new(2, Day(9), 0, Day(3)), Any, null), (new(3, Day(3), 3, Day(3)), Any, "s3"),
        ];

        foreach (var (criteria, to, expected) in cases)
            ((await Plugins.LoadAsync("a", criteria, to))?.Snapshot).ShouldBe(expected, $"{criteria} up to {to}");

        var metadata = (await Plugins.LoadAsync("a"))!.Metadata;
        (metadata, metadata.Timestamp.Kind).ShouldBe((new("a", 5, Day(5)), DateTimeKind.Utc));
        (await Plugins.LoadAsync("b")).ShouldBeNull();
    }

    [Fact]
    public async Task A_delete_removes_only_the_snapshots_that_match()
    {
        await SaveFiveAsync();

        await Plugins.AskSnapshotsAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(new("a", 5, Day(4))));
        (await Plugins.LoadAsync("a"))!.Snapshot.ShouldBe("s5");
        await Plugins.AskSnapshotsAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(new("a", 5, Day(5))));
        (await Plugins.LoadAsync("a"))!.Snapshot.ShouldBe("s4");
        await Plugins.AskSnapshotsAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(new("a", 4, DateTime.MinValue)));
        (await Plugins.LoadAsync("a"))!.Snapshot.ShouldBe("s3");
        await Plugins.AskSnapshotsAsync<DeleteSnapshotsSuccess>(new DeleteSnapshots("a", new(3, Day(3).AddTicks(-1))));
        (await Plugins.LoadAsync("a"))!.Snapshot.ShouldBe("s3");
        (await Plugins.GetKeyKindsAsync()).ShouldBe("s");
    }

    [Fact]
    public async Task Of_several_saves_with_one_sequence_number_the_last_wins()
    {
        await Task.WhenAll(Enumerable.Range(1, 10).Select(i => Plugins.SaveAsync("a", 7, $"s{i}")));

        (await Plugins.LoadAsync("a"))!.Snapshot.ShouldBe("s10");
    }

    [Fact]
    public async Task Snapshots_use_the_serializer_of_their_type()
    {
        var actor = new Inbox(Plugins.System).Ref;
        object[] snapshots =
        [
            new Note("n"), new Reply(actor), new AtLeastOnceDeliverySnapshot(3, [new(1, actor.Path, "m")]),
            new AtLeastOnceDeliverySnapshot(4, []), new PersistentFSM.PersistentFSMSnapshot<string>("open", "data", TimeSpan.FromDays(1)),
        ];

        foreach (var snapshot in snapshots)
        {
            await Plugins.SaveAsync("a", 1, snapshot);
            (await Plugins.LoadAsync("a"))!.Snapshot.ShouldBe(snapshot);
        }

        (await Plugins.AskSnapshotsAsync<SaveSnapshotFailure>(new SaveSnapshot(new("a", 1, Day(1)), new Note("bad"))))
            .Cause.Message.ShouldBe("the note is bad");
    }

    [Fact]
    public async Task A_snapshot_can_exceed_the_request_size_and_leaves_no_chunks_behind()
    {
        var (first, second) = (RandomBytes(4_000_000), RandomBytes(300_000));

        await Plugins.SaveAsync("a", 1, first);
        ((byte[])(await Plugins.LoadAsync("a"))!.Snapshot).SequenceEqual(first).ShouldBeTrue();
        await Plugins.SaveAsync("a", 1, second);
        ((byte[])(await Plugins.LoadAsync("a"))!.Snapshot).SequenceEqual(second).ShouldBeTrue();
        (await Plugins.GetKeyKindsAsync()).ShouldBe("ccs");

        await Plugins.AskSnapshotsAsync<DeleteSnapshotsSuccess>(new DeleteSnapshots("a", SnapshotSelectionCriteria.Latest));
        (await Plugins.GetKeyKindsAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_save_whose_answer_is_lost_does_not_delete_the_only_snapshot()
    {
        var node = new InterceptedNode(Shared.Node);
        await Plugins.SaveAsync("a", 1, "state", Day(1));
        await using var failing = new PluginSystem(node.Store, Plugins.KeyPrefix);
        node.OnWrite = async send =>
        {
            await send();
            throw new QuorumException(QuorumError.OutcomeUnknown, "outcome unknown");
        };

        await failing.AskSnapshotsAsync<SaveSnapshotFailure>(new SaveSnapshot(new("a", 1, Day(2)), "state"));

        (await failing.LoadAsync("a")).ShouldNotBeNull().Snapshot.ShouldBe("state");
    }

    [Fact]
    public async Task A_failed_save_keeps_the_earlier_snapshot_and_deletes_its_chunks()
    {
        var (node, writes) = (new InterceptedNode(Shared.Node), 0);
        await Plugins.SaveAsync("a", 1, "earlier", Day(1));
        await using var failing = new PluginSystem(node.Store, Plugins.KeyPrefix);
        node.OnWrite = send => ++writes == 3 ? throw new QuorumException(QuorumError.NoSpace, "no space") : send();

        await failing.AskSnapshotsAsync<SaveSnapshotFailure>(new SaveSnapshot(new("a", 1, Day(2)), new byte[1 << 20]));

        (await failing.LoadAsync("a"))!.Snapshot.ShouldBe("earlier");
        (await failing.GetKeyKindsAsync()).ShouldBe("s");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_chunks_of_a_crashed_process_are_deleted_by_the_next_save_or_by_a_sweep(bool savesAgain)
    {
        var (node, writes) = (new InterceptedNode(Shared.Node), 0);
        await using (var crashing = new PluginSystem(node.Store, Plugins.KeyPrefix))
        {
            node.OnWrite = send => ++writes >= 4 ? throw new QuorumException(QuorumError.Stopped, "stopped") : send();
            await crashing.AskSnapshotsAsync<SaveSnapshotFailure>(new SaveSnapshot(new("a", 1, Day(1)), new byte[1 << 20]));
        }

        (await Plugins.GetKeyKindsAsync()).ShouldBe("cccu");
        await using var next = new PluginSystem(
            Shared.Store, Plugins.KeyPrefix, savesAgain ? "" : "akka.persistence.snapshot-store.actorquorum.abandoned-after = 100ms");
        (await next.LoadAsync("a")).ShouldBeNull();
        if (savesAgain) await next.SaveAsync("a", 2, new byte[300_000]);

        await Eventually.ShouldBeAsync(async () => await next.GetKeyKindsAsync() == (savesAgain ? "ccs" : ""), "the old chunks are gone");
    }

    private static DateTime Day(int day) => new(2026, 1, day, 0, 0, 0, DateTimeKind.Utc);

    private static byte[] RandomBytes(int count)
    {
        var bytes = new byte[count];
        new Random(count).NextBytes(bytes);
        return bytes;
    }

    private async Task SaveFiveAsync()
    {
        for (var i = 1; i <= 5; i++) await Plugins.SaveAsync("a", i, $"s{i}", Day(i));
    }
}
