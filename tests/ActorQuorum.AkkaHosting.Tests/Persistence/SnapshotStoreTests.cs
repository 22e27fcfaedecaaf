using Akka.Persistence;
using Akka.Persistence.Fsm;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

[Collection(nameof(SharedNode))]
public sealed class SnapshotStoreTests(SharedNode shared) : IAsyncLifetime
{
    private readonly Plugins _plugins = new(shared.Store, settings: NoteSerializer.Settings);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _plugins.DisposeAsync();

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
            ((await _plugins.LoadAsync("a", criteria, to))?.Snapshot).ShouldBe(expected, $"{criteria} up to {to}");

        var metadata = (await _plugins.LoadAsync("a"))!.Metadata;
        (metadata, metadata.Timestamp.Kind).ShouldBe((new("a", 5, Day(5)), DateTimeKind.Utc));
        (await _plugins.LoadAsync("b")).ShouldBeNull();
    }

    [Fact]
    public async Task A_delete_removes_only_the_snapshots_that_match()
    {
        await SaveFiveAsync();

        await _plugins.AskSnapshotsAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(new("a", 5, Day(4))));
        (await _plugins.LoadAsync("a"))!.Snapshot.ShouldBe("s5");
        await _plugins.AskSnapshotsAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(new("a", 5, Day(5))));
        (await _plugins.LoadAsync("a"))!.Snapshot.ShouldBe("s4");
        await _plugins.AskSnapshotsAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(new("a", 4, DateTime.MinValue)));
        (await _plugins.LoadAsync("a"))!.Snapshot.ShouldBe("s3");
        await _plugins.AskSnapshotsAsync<DeleteSnapshotsSuccess>(new DeleteSnapshots("a", new(3, Day(3).AddTicks(-1))));
        (await _plugins.LoadAsync("a"))!.Snapshot.ShouldBe("s3");
        (await _plugins.GetKeyKindsAsync()).ShouldBe("s");
    }

    [Fact]
    public async Task Of_several_saves_with_one_sequence_number_the_last_wins()
    {
        await Task.WhenAll(Enumerable.Range(1, 10).Select(i => _plugins.SaveAsync("a", 7, $"s{i}")));

        (await _plugins.LoadAsync("a"))!.Snapshot.ShouldBe("s10");
    }

    [Fact]
    public async Task Snapshots_use_the_serializer_of_their_type()
    {
        var actor = new Inbox(_plugins.System).Ref;
        object[] snapshots =
        [
            new Note("n"), new Reply(actor), new AtLeastOnceDeliverySnapshot(3, [new(1, actor.Path, "m")]),
            new AtLeastOnceDeliverySnapshot(4, []), new PersistentFSM.PersistentFSMSnapshot<string>("open", "data", TimeSpan.FromDays(1)),
        ];

        foreach (var snapshot in snapshots)
        {
            await _plugins.SaveAsync("a", 1, snapshot);
            (await _plugins.LoadAsync("a"))!.Snapshot.ShouldBe(snapshot);
        }

        (await _plugins.AskSnapshotsAsync<SaveSnapshotFailure>(new SaveSnapshot(new("a", 1, Day(1)), new Note("bad"))))
            .Cause.Message.ShouldBe("the note is bad");
    }

    [Fact]
    public async Task A_snapshot_can_exceed_the_request_size_and_leaves_no_chunks_behind()
    {
        var (first, second) = (RandomBytes(4_000_000), RandomBytes(300_000));

        await _plugins.SaveAsync("a", 1, first);
        ((byte[])(await _plugins.LoadAsync("a"))!.Snapshot).SequenceEqual(first).ShouldBeTrue();
        await _plugins.SaveAsync("a", 1, second);
        ((byte[])(await _plugins.LoadAsync("a"))!.Snapshot).SequenceEqual(second).ShouldBeTrue();
        (await _plugins.GetKeyKindsAsync()).ShouldBe("ccs");

        await _plugins.AskSnapshotsAsync<DeleteSnapshotsSuccess>(new DeleteSnapshots("a", SnapshotSelectionCriteria.Latest));
        (await _plugins.GetKeyKindsAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_failed_save_keeps_the_earlier_snapshot_and_deletes_its_chunks()
    {
        var (node, writes) = (new InterceptedNode(shared.Node), 0);
        await _plugins.SaveAsync("a", 1, "earlier", Day(1));
        await using var failing = new Plugins(node.Store, _plugins.KeyPrefix);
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
        var (node, writes) = (new InterceptedNode(shared.Node), 0);
        await using (var crashing = new Plugins(node.Store, _plugins.KeyPrefix))
        {
            node.OnWrite = send => ++writes >= 4 ? throw new QuorumException(QuorumError.Stopped, "stopped") : send();
            await crashing.AskSnapshotsAsync<SaveSnapshotFailure>(new SaveSnapshot(new("a", 1, Day(1)), new byte[1 << 20]));
        }

        (await _plugins.GetKeyKindsAsync()).ShouldBe("cccu");
        await using var next = new Plugins(
            shared.Store, _plugins.KeyPrefix, savesAgain ? "" : "akka.persistence.snapshot-store.actorquorum.abandoned-after = 100ms");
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
        for (var i = 1; i <= 5; i++) await _plugins.SaveAsync("a", i, $"s{i}", Day(i));
    }
}
