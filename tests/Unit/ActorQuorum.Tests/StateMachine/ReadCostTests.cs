using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Values;
using static ActorQuorum.Etcd.RangeRequest.Types;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine;

/// <summary>Reads of many keys must not look at a key more often than necessary. Nothing is cached.</summary>
[Trait("Kind", "gate")]
public sealed class ReadCostTests
{
    private const int Keys = 2000;
    private const long Lease = 7;

    private readonly ValueFixture _fixture = IndexFixture.Create(segmentBytes: 16 << 20);
    private readonly string[] _keysByAge = [.. Enumerable.Range(0, Keys).Select(ValueFixture.Key)];

    public ReadCostTests()
    {
        new Random(1).Shuffle(_keysByAge);
        Apply(LeaseRequests.Grant(Lease, 60));
        foreach (var key in _keysByAge) Apply(Do(Put(key, new('v', 60), lease: Lease)));
    }

    private KeyValueView View => _fixture.Store.View;

    [Fact]
    public void The_keys_of_a_lease_in_the_memtable_are_listed_without_a_lookup() =>
        CountSteps(() => ListLeaseKeys().ShouldBe(_keysByAge.Order())).ShouldBeLessThanOrEqualTo(Keys);

    [Fact]
    public void The_keys_of_a_lease_in_files_are_listed_without_reading_their_versions()
    {
        _fixture.Flush();

        _fixture.CountReadBytes(() => ListLeaseKeys().ShouldBe(_keysByAge.Order())).ShouldBeLessThan(View.Index.Older.FileBytes / 2);
    }

    [Theory, AllCombinations]
    public void A_key_that_has_left_its_lease_is_not_listed_although_a_file_lists_it(bool isDeleted, bool isReplaced)
    {
        _fixture.Flush();
        Apply(Do(isDeleted ? Delete(_keysByAge[0]) : Put(_keysByAge[0])));
        Apply(Do(Put(isReplaced ? "other" : _keysByAge[1], lease: Lease)));

        ListLeaseKeys().ShouldBe(_keysByAge.Skip(1).Concat(isReplaced ? ["other"] : []).Order());
    }

    [Theory]
    [InlineData(true, 1, 0)]
    [InlineData(true, 20, 0)]
    [InlineData(false, 1, 1500)]
    [InlineData(false, 20, 1500)]
    public void A_sorted_range_with_a_limit_is_scanned_once(bool isAscending, int limit, int maxCreateRevision)
    {
        var request = new RangeRequest
        {
            Key = Bytes("key"), RangeEnd = Bytes("kez"), SortTarget = SortTarget.Create, Limit = limit,
            SortOrder = isAscending ? SortOrder.Ascend : SortOrder.Descend, MaxCreateRevision = maxCreateRevision,
        };
        var txn = Command.Encode(CommandKind.Txn, Do(new RequestOp { RequestRange = request }));
        CommandResult? result = null;

        var steps = CountSteps(() => result = View.RejectIfExcessive(txn) ?? View.Query(txn));

        // The oldest key has revision 2.
        var expected = isAscending ? _keysByAge : _keysByAge.Take(maxCreateRevision - 1).Reverse();
        var response = TxnResponse.Parser.ParseFrom(result!.Payload.Span).Responses[0].ResponseRange;
        response.Kvs.Select(found => found.Key.ToStringUtf8()).ShouldBe(expected.Take(limit));
        (response.Count, response.More).ShouldBe((Keys, true));
        steps.ShouldBeInRange(Keys, Keys + 200);
    }

    [Fact]
    public void A_watch_looks_a_new_key_in_a_file_up_once()
    {
        _fixture.Flush();
        var lookupSteps = CountSteps(() => Array.ForEach(_keysByAge, key => View.Index.Older.FindLive(Bytes(key).Span)));
        using var watch = _fixture.Store.Watches.Open(new(new(Bytes("key").Memory, Bytes("kez").Memory)), from: 2, static () => { });
        List<KeyVersion> changes = [];

        var steps = CountSteps(() => watch.Read(changes, int.MaxValue, long.MaxValue));

        // Besides its blocks, each change counts as eight steps.
        changes.Select(change => change.Key).ShouldBe(_keysByAge.Select(key => Bytes(key).ToByteArray()));
        (steps - (8 * Keys)).ShouldBeInRange(lookupSteps, lookupSteps + Keys);
    }

    [Fact]
    public void A_thread_counts_the_bytes_that_it_reads_from_files()
    {
        _fixture.Flush();
        var before = DiskReads.FileBytes;

        var readBytes = _fixture.CountReadBytes(() => ContentDigest.Compute(View));

        readBytes.ShouldBePositive();
        (DiskReads.FileBytes - before).ShouldBe(readBytes);
    }

    private static long CountSteps(Action action)
    {
        var spent = 0L;
        using var meter = ReadMeter.Begin(0, steps => spent = steps);
        action();
        return spent;
    }

    private IEnumerable<string> ListLeaseKeys() =>
        LeaseTimeToLiveResponse.Parser.ParseFrom(View.Query(LeaseRequests.Keys(Lease)).Payload.Span).Keys.Select(key => key.ToStringUtf8());

    private void Apply(TxnRequest txn) => Apply(Command.Encode(CommandKind.Txn, txn));

    private void Apply(ReadOnlyMemory<byte> command) => _fixture.Apply(command)!.Error.ShouldBeNull();
}
