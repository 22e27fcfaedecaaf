using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.StateMachine.Transactions;
using FsCheck;
using FsCheck.Fluent;
using Google.Protobuf;
using static ActorQuorum.Tests.StateMachine.StoreHelpers;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine;

[Trait("Row", "RN-2")]
[Trait("Kind", "gate")]
public sealed class CompactionTests
{
    private const int Large = 30_000;

    private readonly KeyValueStore _store = new();

    [Fact]
    public void Only_readable_versions_are_kept()
    {
        for (var i = 0; i < 100; i++)
        {
            Write(Put("a", $"{i}"));
            Write(Put("b", $"{i}"));
        }

        Write(Delete("b"));
        CountStored(_store).ShouldBe((2, 201));

        Compact(_store, 200).IsSuccess.ShouldBeTrue();
        CountStored(_store).ShouldBe((2, 5), "two versions of a, and two versions and the tombstone of b");

        Write(Put("c"));
        Compact(_store, 203).IsSuccess.ShouldBeTrue();
        CountStored(_store).ShouldBe((2, 2), "a and c, but not the deleted b");
    }

    [Fact]
    public void Only_existing_revisions_can_be_compacted_and_only_once()
    {
        Write(Put("a"));
        Compact(_store, 3).ShouldBe(Rejection.FutureRevision.At(2));
        Compact(_store, -1).ShouldBe(Rejection.Compacted.At(2));
        Compact(_store, 0).IsSuccess.ShouldBeTrue();
        Compact(_store, 0).ShouldBe(Rejection.Compacted.At(2));
        Compact(_store, 2).IsSuccess.ShouldBeTrue();
        Compact(_store, 1).ShouldBe(Rejection.Compacted.At(2));
        _store.Apply(1, (byte[])[1, (byte)CommandKind.Compact, 8]).ShouldBe(Rejection.MalformedMessage.At(2));
    }

    [Fact]
    public void A_large_compaction_takes_effect_immediately_and_frees_its_memory_in_small_steps()
    {
        var lazy = CreateOverwrittenStore();
        Compact(lazy, Large);
        Query(lazy.View, Get("k", revision: Large - 1)).ShouldBe(Rejection.Compacted.At(Large + 1));

        var remaining = CountStored(lazy).Versions;
        remaining.ShouldBeGreaterThan(Large / 2, "the command itself deletes only a limited number of versions");
        var digest = Digest(lazy);
        while (remaining > 3)
        {
            // Each later write deletes a few old versions.
            DeleteNothing(lazy);
            var now = CountStored(lazy).Versions;
            (remaining - now).ShouldBeInRange(1, 200);
            remaining = now;
        }

        Digest(lazy).ShouldBe(digest, "old revisions were unreadable before their deletion");

        static CommandResult DeleteNothing(KeyValueStore store) =>
            store.Apply(1, Command.Encode(CommandKind.DeleteRange, new DeleteRangeRequest { Key = Bytes("none") }));
    }

    [Fact]
    public void A_compaction_finishes_even_while_commands_keep_creating_old_versions()
    {
        var keys = Enumerable.Range(0, 100).Select(key => Put($"{key:00}")).ToArray();
        for (var i = 0; i < 300; i++)
        {
            Write(keys);
        }

        Compact(_store, 300).IsSuccess.ShouldBeTrue();
        Oldest().ShouldBeLessThan(200, "the command itself deletes only a limited number of versions");
        for (var i = 0; i < 150; i++)
        {
            Write(keys);
        }

        Oldest().ShouldBe(299, "the next compaction deletes the version before the compacted revision");

        long Oldest() => _store.Index.Current.All().Min(slot =>
        {
            var version = slot.Newest;
            while (version.Older is { } older)
            {
                version = older;
            }

            return version.ModRevision;
        });
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(FixedCases.Seed)]
    public void Equal_stores_can_delete_old_versions_at_different_times(ulong firstSeed)
    {
        var script = Gen.ArrayOf(TxnScripts.Txn, 60);
        Prop.ForAll(script.ToArbitrary(), Gen.Choose(1, 30).ToArbitrary(), (txns, behind) =>
        {
            var (often, once) = (new KeyValueStore(), new KeyValueStore());
            foreach (var txn in txns)
            {
                var command = Command.Encode(CommandKind.Txn, txn);
                var result = often.Apply(1, command);
                if (result.IsSuccess)
                {
                    // Skip failed commands, because the uncompacted store would accept old revisions that the compacted store
                    // refuses.
                    once.Apply(1, command);
                }

                Compact(often, result.Revision - behind);
                _ = often.View;
            }

            var last = often.View.Compacted;
            Compact(once, last);
            Digest(often).ShouldBe(Digest(once));
            if (last > 1)
            {
                Compact(once, last + 1);
                Digest(often).ShouldNotBe(Digest(once), "the state includes the compacted revision");
            }
        }).Check(FixedCases.From(firstSeed).WithMaxTest(40));
    }

    [Fact]
    public void A_view_refuses_revisions_that_were_compacted_later()
    {
        Write(Put("a", "1"));
        Write(Put("a", "2"));
        Write(Put("a", "3"));
        var view = _store.View;
        Compact(_store, 3);

        Query(view, Get("a", revision: 2)).ShouldBe(Rejection.Compacted.At(4));
        Ask(view, Do(Get("a", revision: 2))).ShouldBe(Rejection.Compacted.At(4));
        Query(view, Get("a", revision: 3)).IsSuccess.ShouldBeTrue();
        Ask(view, Do(Get("a", revision: 3), Get("a"))).IsSuccess.ShouldBeTrue();
    }

    [Fact]
    public async Task A_read_of_an_old_revision_on_another_thread_is_complete_or_refused()
    {
        const int Keys = 40;
        Write([.. Enumerable.Range(0, Keys).Select(key => Put($"{key:00}", "1"))]);
        var latest = _store.View;
        using var stop = new CancellationTokenSource();
        var reads = Enumerable.Range(0, 2).Select(seed => Task.Run(() => ReadOld(new Random(seed)))).ToArray();
        for (var i = 0; i < 4000; i++)
        {
            var revision = Write([.. Enumerable.Range(0, Keys).Select(key => Put($"{key:00}", "1"))]).Revision;
            Volatile.Write(ref latest, _store.View);
            Compact(_store, revision - 3);
        }

        await stop.CancelAsync();
        var counts = await Task.WhenAll(reads);
        counts.Sum(count => count.Whole).ShouldBeGreaterThan(0);

        // Each revision writes all keys, so a complete read finds exactly one revision.
        (int Whole, int Refused) ReadOld(Random random)
        {
            int whole = 0, refused = 0;
            do
            {
                var view = (KeyValueView)Volatile.Read(ref latest);
                var revision = Math.Max(2, view.Revision - random.Next(1, 4));
                var result = Query(view, Get("\0", ToTheEnd, revision));
                refused += result.Code == 11 ? 1 : 0;
                if (result.IsSuccess)
                {
                    var response = RangeResponse.Parser.ParseFrom(result.Payload.Span);
                    response.Kvs.Count.ShouldBe(Keys);
                    response.Kvs.ShouldAllBe(kv => kv.ModRevision == revision);
                    whole++;
                }
            }
            while (!stop.IsCancellationRequested);
            return (whole, refused);
        }
    }

    [Fact]
    public void A_key_that_was_created_again_survives_the_compaction_of_its_tombstone()
    {
        Write(Put("a", "1"));
        Write(Delete("a"));
        Write(Put("a", "2"));
        Compact(_store, 4).IsSuccess.ShouldBeTrue();
        RangeResponse.Parser.ParseFrom(Query(_store.View, Get("a")).Payload.Span).Kvs.ShouldHaveSingleItem().Version.ShouldBe(1);
        Write(Delete("a"));
        Write(Put("b"));
        Compact(_store, 6).IsSuccess.ShouldBeTrue();
        CountStored(_store).ShouldBe((1, 1));
    }

    private static KeyValueStore CreateOverwrittenStore()
    {
        var store = new KeyValueStore();
        var value = new byte[4];
        for (var i = 0; i < Large; i++)
        {
            BinaryPrimitives.WriteInt32LittleEndian(value, i);
            store.Apply(1, Command.Encode(CommandKind.Put, new PutRequest { Key = Bytes("k"), Value = ByteString.CopyFrom(value) }));
        }

        return store;
    }

    private static CommandResult Query(KeyValueView view, RequestOp range) =>
        view.Query(Command.Encode(CommandKind.Range, range.RequestRange));

    private static CommandResult Ask(KeyValueView view, TxnRequest txn) => view.Query(Command.Encode(CommandKind.Txn, txn));

    private static string Digest(KeyValueStore store) => ContentDigest.Compute(store.View);

    private CommandResult Write(params RequestOp[] operations)
    {
        var result = _store.Apply(1, Command.Encode(CommandKind.Txn, Do(operations)));
        result.IsSuccess.ShouldBeTrue(result.Error);
        return result;
    }
}
