using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.StateMachine.Transactions;
using FsCheck;
using FsCheck.Fluent;
using Google.Protobuf;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine;

/// <summary>Tests leases in the replicated state. LeaseClockTests covers their expiry.</summary>
public sealed class LeaseTests
{
    private static readonly Gen<long> s_id = Gen.Elements(1L, 2L, -3L, 7L);
    private readonly KeyValueStore _store = new();

    /// <summary>A random command for one of a few leases.</summary>
    public static Gen<ReadOnlyMemory<byte>> AnyCommand { get; } = Gen.Frequency(
        (4, s_id.Select(id => LeaseRequests.Grant(id, 5))),
        (1, s_id.Select(id => LeaseRequests.Revoke(id))),
        (1, Gen.ArrayOf(s_id, 2).Select(ids => LeaseRequests.Expire(ids))),
        (12, from key in Keys.Few from id in Gen.OneOf(s_id, Gen.Constant(0L)) select
            Command.Encode(CommandKind.Put, new PutRequest { Key = ByteString.CopyFrom(key), Lease = id })));

    [Fact]
    public void A_revoked_lease_deletes_its_keys_in_one_revision()
    {
        Grant(7);
        Grant(8);
        Run(Put("a", lease: 7), Put("b", lease: 7), Put("c", lease: 8), Put("d")).Revision.ShouldBe(2);
        Run(Put("b")).Revision.ShouldBe(3);
        Run(Put("e", lease: 7)).Revision.ShouldBe(4);
        GetKeys(7).ShouldBe("ae");

        _store.Apply(1, LeaseRequests.Revoke(7)).Revision.ShouldBe(5);
        GetExistingKeys().ShouldBe("bcd", "a put without a lease detaches the key from its lease");
        ShouldBeRefused(LeaseRequests.Revoke(7), 5, "etcdserver: requested lease not found");
        _store.Apply(1, LeaseRequests.Revoke(8)).Revision.ShouldBe(6);
        GetExistingKeys().ShouldBe("bd");
    }

    [Fact]
    public void Removing_a_lease_without_keys_creates_no_revision()
    {
        Grant(7);
        _store.Apply(1, LeaseRequests.Revoke(7)).Revision.ShouldBe(1);
        Grant(7);
        _store.Apply(1, LeaseRequests.Expire([7])).Revision.ShouldBe(1);
        LeaseLeasesResponse.Parser.ParseFrom(_store.View.Query(LeaseRequests.All()).Payload.Span).Leases.ShouldBeEmpty();
    }

    [Fact]
    public void Requests_are_refused_with_etcds_codes_and_texts()
    {
        Grant(7);
        ShouldBeRefused(LeaseRequests.Grant(7, 5), 9, "etcdserver: lease already exists");
        ShouldBeRefused(LeaseRequests.Grant(8, 9_000_000_001), 11, "etcdserver: too large lease TTL");
        ShouldBeRefused(LeaseRequests.Revoke(8), 5, "etcdserver: requested lease not found");
        _store.View.Query(LeaseRequests.Keys(8)).Code.ShouldBe(5);
        ShouldBeRefused(
            Command.Encode(CommandKind.Put, new PutRequest { Key = Bytes("a"), Lease = 8 }), 5,
            "etcdserver: requested lease not found");
        LeaseResponses.Read(_store.Apply(1, LeaseRequests.Grant(8, -5)).Payload).TtlSeconds.ShouldBe(LeaseTable.MinTtlSeconds);
        _store.Revision.ShouldBe(1);
    }

    [Fact]
    public void A_put_can_keep_the_lease_of_its_key_and_comparisons_see_it()
    {
        Grant(7);
        Run(Put("a", lease: 7));
        _store.Apply(1, Command.Encode(CommandKind.Put, new PutRequest { Key = Bytes("a"), Value = Bytes("2"), IgnoreLease = true }));
        var found = RangeResponse.Parser.ParseFrom(
            _store.View.Query(Command.Encode(CommandKind.Range, new RangeRequest { Key = Bytes("a") })).Payload.Span);
        found.Kvs.ShouldHaveSingleItem().Lease.ShouldBe(7);
        TxnResponse.Parser.ParseFrom(_store.Apply(1, Command.Encode(
            CommandKind.Txn, Txn([Lease("a", Compare.Types.CompareResult.Equal, 7)], [Delete("a")]))).Payload.Span)
            .Succeeded.ShouldBeTrue();
        GetKeys(7).ShouldBe("");
    }

    [Fact]
    public void Expired_leases_with_many_keys_are_removed_by_several_commands()
    {
        foreach (var id in (long[])[7, 8, 9])
        {
            Grant(id);
            for (var i = 0; i < 1200; i++) Run(Put($"{id}/{i}", lease: id));
        }

        Changes();
        _store.Apply(1, LeaseRequests.Expire([7, 8, 9]));
        Changes().ShouldBe("Removed 7, Postponed 8, Postponed 9");
        _store.Apply(1, LeaseRequests.Expire([8, 9]));
        Changes().ShouldBe("Removed 8, Postponed 9");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Readers_do_not_see_a_partial_deletion_of_many_keys(bool byLease)
    {
        const int Keys = 5000;
        Grant(7);
        for (var i = 0; i < Keys; i++) Run(Put($"k{i}", lease: 7));
        Changes();

        // Creates old versions, whose deletion takes several steps.
        for (var i = 0; i < 2 * Keys; i++) Run(Put("~"));
        var revision = _store.Revision;
        _store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision }));
        var before = ContentDigest.Compute(_store.View);

        var command = byLease
            ? LeaseRequests.Revoke(7)
            : Command.Encode(CommandKind.DeleteRange, new DeleteRangeRequest { Key = Bytes("k"), RangeEnd = Bytes("l") });
        _store.Begin(1, command).ShouldBeNull();
        _store.Current.BackgroundWork!();
        var steps = 1;
        CommandResult? result;
        do
        {
            ContentDigest.Compute(_store.View).ShouldBe(before);
            (_store.Revision, _store.Watches.Source.History.Revision, Changes()).ShouldBe((revision, revision, ""));
            result = _store.Continue();
            steps++;
        }
        while (result is null);

        steps.ShouldBe(4, "the revision is closed in steps");
        result.Revision.ShouldBe(revision + 1);
        (GetExistingKeys(), Changes()).ShouldBe(("", byLease ? "Removed 7" : ""));
    }

    [Fact]
    public void A_restored_store_reports_all_its_leases()
    {
        Grant(7);
        Grant(8);
        Changes().ShouldBe("Granted 7, Granted 8");
        Changes().ShouldBe("");
        var restored = new KeyValueStore();
        var restore = restored.BeginRestore();
        restore.Read(StateStream.Of(_store));
        restore.Install();
        restored.Apply(1, LeaseRequests.Revoke(7));
        var changes = restored.Leases.TakeChanges()!;
        changes.ReplacesAll.ShouldBeTrue();
        changes.Changes.ShouldHaveSingleItem().ShouldBe(new(LeaseChangeKind.Granted, 8, 5));
    }

    [Theory]
    [Trait("Kind", "search")]
    [Trait("Length", "medium")]
    [InlineData(FixedCases.Seed)]
    public void A_lease_has_exactly_the_keys_that_reference_it(ulong firstSeed) =>
        Prop.ForAll(
            Gen.ArrayOf(Gen.Frequency((3, AnyCommand), (1, TxnScripts.Txn.Select(txn => Command.Encode(CommandKind.Txn, txn)))), 80)
                .ToArbitrary(),
            commands =>
            {
                var store = new KeyValueStore();
                foreach (var command in commands) store.Apply(1, command);
                var scan = store.Index.Current.Scan(new(new byte[] { 0 }, new byte[] { 0 }));
                List<string> expected = [];
                foreach (var live in scan)
                    if (live.Lease != 0)
                        expected.Add($"{live.Lease} {Convert.ToHexString(live.Key)}");
                store.Index.Current.Leases.All
                    .SelectMany(lease => store.Index.Current.GetLeaseKeys(lease))
                    .Select(key => $"{key.Lease} {Convert.ToHexString(key.Key)}")
                    .Order(StringComparer.Ordinal).ShouldBe(expected.Order(StringComparer.Ordinal));
            }).Check(FixedCases.From(firstSeed).WithMaxTest(200));

    private void Grant(long id)
    {
        var result = _store.Apply(1, LeaseRequests.Grant(id, 5));
        result.Error.ShouldBeNull();
        LeaseResponses.Read(result.Payload).TtlSeconds.ShouldBe(5);
    }

    private CommandResult Run(params RequestOp[] operations)
    {
        var result = _store.Apply(1, Command.Encode(CommandKind.Txn, Do(operations)));
        result.Error.ShouldBeNull();
        return result;
    }

    private void ShouldBeRefused(ReadOnlyMemory<byte> command, int code, string error)
    {
        var result = _store.Apply(1, command);
        (result.Code, result.Error).ShouldBe((code, error));
    }

    private string Changes() =>
        _store.Leases.TakeChanges() is { } changes ? string.Join(", ", changes.Changes.Select(change => $"{change.Kind} {change.Id}")) : "";

    private string GetKeys(long id) => string.Concat(
        LeaseTimeToLiveResponse.Parser.ParseFrom(_store.View.Query(LeaseRequests.Keys(id)).Payload.Span).Keys
            .Select(key => key.ToStringUtf8()));

    private string GetExistingKeys() => string.Concat(
        RangeResponse.Parser.ParseFrom(_store.View.Query(Command.Encode(
            CommandKind.Range, new RangeRequest { Key = Bytes("a"), RangeEnd = Bytes("z") })).Payload.Span)
            .Kvs.Select(kv => kv.Key.ToStringUtf8()));
}
