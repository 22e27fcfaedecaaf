using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.Tests.StateMachine.Transactions;
using FsCheck;
using FsCheck.Fluent;
using static ActorQuorum.Tests.StateMachine.StoreHelpers;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine;

/// <summary>The store tracks its memory use and compacts old versions to stay below its quota.</summary>
public sealed class StoreSizeTests
{
    private const int ValueBytes = 1000;

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(FixedCases.Seed)]
    public void The_size_is_exact_after_any_changes_and_compactions(ulong firstSeed)
    {
        Prop.ForAll(Gen.ArrayOf(TxnScripts.Txn, 60).ToArbitrary(), Gen.Choose(1, 30).ToArbitrary(), (txns, behind) =>
        {
            var store = new KeyValueStore();
            foreach (var txn in txns)
            {
                var revision = store.Apply(1, Command.Encode(CommandKind.Txn, txn)).Revision;
                store.Index.Current.Sizes.ShouldBe(RecountSizes(store));
                Compact(store, revision - behind);
                store.Index.Current.Sizes.ShouldBe(RecountSizes(store));
            }
        }).Check(FixedCases.From(firstSeed).WithMaxTest(40));
    }

    [Fact]
    public void A_restored_store_has_the_size_of_the_original()
    {
        var store = new KeyValueStore();
        store.Apply(1, Command.Encode(CommandKind.LeaseGrant, new LeaseGrantRequest { ID = 7, TTL = 60 }));
        for (var i = 0; i < 10; i++) Write(store, $"{i % 3}", 10);
        store.Apply(1, Command.Encode(CommandKind.Txn, Do(Put("leased", lease: 7), Delete("2"))));
        var restored = Restore(StateStream.Of(store));
        restored.Space.SizeBytes.ShouldBe(store.Space.SizeBytes);
    }

    [Fact]
    public void Leases_and_users_count_towards_the_size()
    {
        var store = new KeyValueStore();
        var before = store.Space.SizeBytes;
        store.Apply(1, Command.Encode(CommandKind.LeaseGrant, new LeaseGrantRequest { ID = 7, TTL = 60 }));
        var granted = store.Space.SizeBytes;
        granted.ShouldBeGreaterThan(before);
        store.Apply(1, Command.Encode(CommandKind.Auth, new AuthChange { Kind = AuthChange.Types.Kind.AddUser, User = "u" }));
        store.Space.SizeBytes.ShouldBeGreaterThan(granted);
    }

    [Fact]
    public void Old_versions_are_compacted_before_the_quota_is_reached()
    {
        var store = new KeyValueStore { Limits = { QuotaBytes = 1 << 20 } };
        var compactions = 0;
        for (var i = 0; i < 20_000; i++)
        {
            Write(store, "key", ValueBytes);
            store.Space.SizeBytes.ShouldBeLessThan(store.Limits.QuotaBytes);
            var revision = store.Compactions.FindRevisionToCompact();
            if (revision == 0) continue;
            compactions++;
            Compact(store, revision);
            (store.Revision - revision).ShouldBeInRange(200, 400, "a third of the quota is left for the history");
        }

        compactions.ShouldBeInRange(20, 100);
    }

    [Fact]
    public void A_watch_does_not_keep_old_versions_when_memory_is_short()
    {
        var store = new KeyValueStore { Limits = { QuotaBytes = 1 << 20 } };
        using var watch = store.Watches.Open(new(new(default, "\0"u8.ToArray())), 0, static () => { });
        for (var i = 0; i < 5_000; i++)
        {
            Write(store, "key", ValueBytes);
            if (store.Compactions.FindRevisionToCompact() is > 0 and var revision) Compact(store, revision);
            store.Space.SizeBytes.ShouldBeLessThan(store.Limits.QuotaBytes);
        }
    }

    [Fact]
    public void A_store_without_old_versions_is_not_compacted()
    {
        var store = new KeyValueStore { Limits = { QuotaBytes = 1 << 20 } };
        for (var i = 0; i < 2_000; i++) Write(store, $"{i}", ValueBytes);
        store.Space.SizeBytes.ShouldBeGreaterThan(store.Limits.QuotaBytes);
        store.Compactions.FindRevisionToCompact().ShouldBe(0);
    }

    [Fact]
    public void A_delete_of_all_keys_at_the_quota_frees_their_memory()
    {
        var store = new KeyValueStore { Limits = { QuotaBytes = 1 << 20 } };
        for (var i = 0; store.Space.SizeBytes < store.Limits.QuotaBytes; i++) Write(store, $"{i}", ValueBytes);
        store.Apply(1, Command.Encode(CommandKind.Txn, Do(Delete("\0", ToTheEnd)))).IsSuccess.ShouldBeTrue();
        Compact(store, store.Compactions.FindRevisionToCompact());
        store.Space.SizeBytes.ShouldBeLessThan(store.Limits.QuotaBytes / 4);
        store.Index.Current.Sizes.ShouldBe(RecountSizes(store));
    }

    private static void Write(KeyValueStore store, string key, int valueBytes) =>
        store.Apply(1, Command.Encode(CommandKind.Txn, Do(Put(key, new('v', valueBytes))))).IsSuccess.ShouldBeTrue();

    private static KeySizes RecountSizes(KeyValueStore store)
    {
        var builder = new KeyIndexBuilder();
        foreach (var slot in store.Index.Current.All()) builder.Add(slot.Newest);
        return builder.Sizes;
    }
}
