using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.StateMachine.Transactions;
using FsCheck;
using FsCheck.Fluent;
using static ActorQuorum.Tests.StateMachine.StoreHelpers;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine;

/// <summary>A store that was written to a snapshot and read back has the same data, and behaves in the same way afterwards.</summary>
[Trait("Row", "RP-8")]
public sealed class StateSnapshotTests
{
    private static readonly Gen<ReadOnlyMemory<byte>> s_command = Gen.Frequency(
        (8, TxnScripts.Txn.Select(txn => Command.Encode(CommandKind.Txn, txn))),
        (1, Gen.Choose(0, 60).Select(revision => Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision }))),
        (1, LeaseTests.AnyCommand));

    [Theory]
    [Trait("Kind", "search")]
    [Trait("Length", "long")]
    [InlineData(FixedCases.Seed)]
    public void A_restored_store_equals_the_original_and_later_commands_keep_them_equal(ulong firstSeed)
    {
        var compacted = 0;
        Prop.ForAll(Gen.ArrayOf(s_command, 120).ToArbitrary(), Gen.ArrayOf(s_command, 40).ToArbitrary(), (before, after) =>
        {
            var store = new KeyValueStore();
            foreach (var command in before)
            {
                store.Apply(1, command);
            }

            var restored = Restore(StateStream.Of(store));
            Digest(restored).ShouldBe(Digest(store));
            compacted += store.View.Compacted > 1 ? 1 : 0;
            foreach (var command in after)
            {
                var (expected, result) = (store.Apply(2, command), restored.Apply(2, command));
                (result.Code, result.Error, result.Revision).ShouldBe((expected.Code, expected.Error, expected.Revision));
                result.Payload.ToArray().ShouldBe(expected.Payload.ToArray());
            }

            Digest(restored).ShouldBe(Digest(store));
            CompactAll(store);
            CompactAll(restored);
            CountStored(restored).ShouldBe(CountStored(store), "versions that were replaced before the snapshot are deleted after it, too");
        }).Check(FixedCases.From(firstSeed).WithMaxTest(60));
        compacted.ShouldBeGreaterThan(10);
    }

    [Fact]
    public void Later_changes_do_not_affect_a_captured_state()
    {
        var store = CreateStore(5_000);
        Compact(store, 300).IsSuccess.ShouldBeTrue();
        var digest = Digest(store);
        using var capture = store.Files.Capture();
        var stream = new StateStream();
        var steps = 0;
        for (var more = true; more; steps++)
        {
            more = capture.WriteNext(stream, 1_000);
            for (var i = 0; i < 50; i++)
            {
                Run(store, Put($"k{(steps + (i * 7)) % 900:000}", $"later{i}"));
                Run(store, Delete($"k{(steps * 13) % 900:000}"));
            }

            Compact(store, store.Revision - 20).IsSuccess.ShouldBeTrue();
        }

        steps.ShouldBeGreaterThan(20);
        Digest(Restore(stream)).ShouldBe(digest);
    }

    [Fact]
    public void The_memory_of_a_capture_is_released_when_it_is_disposed()
    {
        var store = CreateStore(2_000);
        var capture = store.Files.Capture();
        Compact(store, store.Revision).IsSuccess.ShouldBeTrue();
        store.Compactions.FreeBatch();

        CountStored(store).Versions.ShouldBe(2_000, "versions that the snapshot needs are kept");
        capture.Dispose();
        capture.Dispose();
        store.Compactions.FreeBatch();

        CountStored(store).Versions.ShouldBe(901, "the latest version of each key, and one from before the last change");
    }

    [Fact]
    public void A_capture_is_written_in_pieces_of_about_the_requested_size()
    {
        var store = CreateStore(5_000);
        using var capture = store.Files.Capture();
        var stream = new StateStream();
        for (var before = 0L; capture.WriteNext(stream, 256); before = stream.WrittenBytes)
        {
            (stream.WrittenBytes - before).ShouldBeInRange(256, 400);
        }
    }

    [Fact]
    public void A_store_does_not_change_before_the_new_state_is_read_completely()
    {
        var store = CreateStore(10);
        var digest = Digest(store);
        var stream = StateStream.Of(CreateStore(2_000)).Bytes;

        var truncated = store.BeginRestore();
        Should.Throw<SnapshotDamagedException>(() => truncated.Read(new StateStream(stream[..^1])));
        Should.Throw<InvalidOperationException>(truncated.Install);
        var whole = store.BeginRestore();
        whole.Read(new StateStream(stream));
        var view = store.View;
        Digest(store).ShouldBe(digest);

        whole.Install();
        Digest(store).ShouldBe(Digest(CreateStore(2_000)));
        ContentDigest.Compute((KeyValueView)view).ShouldBe(digest, "existing views still have the previous state");
    }

    [Theory]
    [InlineData("0 2 0 0 0", "format 0")]
    [InlineData("2 0 0 0 0", "are inconsistent")]
    [InlineData("2 5 7 0 0", "are inconsistent")]
    [InlineData("2 5 0 1 0", "0 keys are live, but the header says 1")]
    [InlineData("2 5 0 1 99 0", "a key has a length of 98 bytes")]
    [InlineData("2 5 0 1 2 97 0 0", "a key has no version")]
    [InlineData("2 5 0 1 2 97 2 2 1 0 99", "a value has a length of 99 bytes")]
    [InlineData("2 5 0 1 2 97 6 6 1 0 0 0 0", "a version of revision 6 is stored after revision 5")]
    [InlineData("2 5 0 1 2 97 2 2 1 0 0 3 3 1 0 0 0 0", "a version of revision 3 is stored after revision 2")]
    [InlineData("2 5 0 1 2 97 2 3 1 0 0 0 0", "create revision 3")]
    [InlineData("2 5 0 1 2 97 2 0 1 0 0 0 0", "create revision 0")]
    [InlineData("2 5 0 0 2 97 2 2 0 0 0 0 0", "create revision 2")]
    [InlineData("2 5 0 2 2 98 2 2 1 0 0 0 2 97 2 2 1 0 0 0 0", "ascending")]
    [InlineData("2 5 0 2 2 97 2 2 1 0 0 0 2 97 2 2 1 0 0 0 0", "ascending")]
    [InlineData("2 255 255 255 255 255 255 255 255 255 1", "more than 9 bytes")]
    [InlineData("2 5 0 0 2 97 2 0 0 1 7 0 0 0 0 0 0 0 0 0 0 0", "a version of revision 2")]
    [InlineData("2 5 0 1 2 97 2 2 1 1 7 0 0 0 0 0 0 0 0 0 0 0", "a key has a lease that does not exist")]
    [InlineData("2 5 0 0 0 1 7 0 0 0 0 0 0 0 5 1 7 0 0 0 0 0 0 0 5 0", "its leases are not in ascending order")]
    [InlineData("2 5 0 0 0 1 7 0 0 0 0 0 0 0 1 0", "a TTL of 1 seconds")]
    public void An_invalid_state_is_refused(string bytes, string reason)
    {
        var stream = new StateStream([.. bytes.Split(' ').Select(byte.Parse)]);
        Should.Throw<SnapshotDamagedException>(() => new KeyValueStore().BeginRestore().Read(stream)).Problem.ShouldContain(reason);
    }

    [Fact]
    public void A_state_of_format_1_is_read_with_its_history()
    {
        var expected = new KeyValueStore();
        Run(expected, Put("a", "x"));
        Run(expected, Put("a", "y"));

        var store = Restore(new StateStream([1, 3, 0, 1, 2, (byte)'a', 3, 2, 2, 1, (byte)'y', 2, 2, 1, 1, (byte)'x', 0, 0]));

        StateStream.Of(store).Bytes.ShouldBe(StateStream.Of(expected).Bytes);
    }

    [Fact]
    public void A_state_of_a_newer_format_is_not_reported_as_damage()
    {
        const byte Newer = StateHeader.NewestFormat + 1;
        Should.Throw<NewerFormatException>(() => Restore(new StateStream([Newer, 1, 0, 0, 0])))
            .Message.ShouldContain($"the state has format {Newer}");
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(7)]
    public void Damaged_data_throws_only_SnapshotDamagedException(int seed)
    {
        var whole = StateStream.Of(CreateStore(300)).Bytes;
        var random = new System.Random(seed);

        // A changed format or feature level looks like the state of a newer release.
        const int VersionBytes = 2;
        for (var i = 0; i < 3_000; i++)
        {
            var damaged = whole.ToArray();
            damaged[random.Next(VersionBytes, damaged.Length)] ^= (byte)(1 << random.Next(8));
            try
            {
                new KeyValueStore().BeginRestore().Read(new StateStream(damaged));
            }
            catch (SnapshotDamagedException)
            {
            }
        }
    }

    private static KeyValueStore CreateStore(int puts)
    {
        var store = new KeyValueStore();
        for (var i = 0; i < puts; i++)
        {
            Run(store, Put($"k{i % 900:000}", $"value{i}"));
        }

        return store;
    }

    private static void Run(KeyValueStore store, RequestOp operation) => store.Apply(1, Command.Encode(CommandKind.Txn, Do(operation)));

    private static void CompactAll(KeyValueStore store)
    {
        Compact(store, store.Revision);
        for (var i = 0; i < 100; i++)
        {
            _ = store.View;
        }
    }

    private static string Digest(KeyValueStore store) => ContentDigest.Compute(store.View);
}
