using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine.Transactions;

[Trait("Kind", "gate")]
public sealed class RequestCostTests
{
    private const int KeyCount = 10_000;
    private readonly KeyValueStore _store = new();

    public RequestCostTests()
    {
        for (var i = 0; i < KeyCount; i++) _store.Apply(1, Command.Encode(CommandKind.Put, Put($"k{i:0000}").RequestPut));
        _store.Apply(1, Command.Encode(CommandKind.Put, Put("large", new string('x', 300_000)).RequestPut));
    }

    [Theory]
    [InlineData("""{ }""", true)]
    [InlineData("""{ "limit": 10 }""", false)]
    [InlineData("""{ "count_only": true }""", false)]
    [InlineData("""{ "limit": 10, "sort_target": "MOD" }""", true)]
    [InlineData("""{ "limit": 10, "revision": 2 }""", true)]
    public void A_range_over_many_keys_is_cheap_only_if_it_can_stop_early(string options, bool isExpensive) =>
        IsExpensive(ReadAllKeys(options)).ShouldBe(isExpensive);

    [Fact]
    public void All_parts_of_a_transaction_count_together()
    {
        var twoHundredKeys = Get("k0000", "k0200");

        IsExpensive(Do(twoHundredKeys)).ShouldBeFalse();
        IsExpensive(Do(twoHundredKeys, twoHundredKeys, twoHundredKeys)).ShouldBeTrue();
        IsExpensive(Txn([Version("k", Compare.Types.CompareResult.Equal, 1, "l")], [])).ShouldBeTrue();
    }

    [Fact]
    public void Large_values_count_only_if_they_are_read()
    {
        var get = Get("large");
        IsExpensive(Do(get)).ShouldBeTrue();

        get.RequestRange.KeysOnly = true;
        IsExpensive(Do(get)).ShouldBeFalse();
    }

    [Fact]
    public void A_sorted_range_with_a_limit_does_not_collect_all_keys()
    {
        var (view, query) = (_store.View, ReadAllKeys("""{ "limit": 1, "sort_target": "MOD", "sort_order": "DESCEND" }"""));
        var before = GC.GetAllocatedBytesForCurrentThread();

        var result = view.Query(query);

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(KeyCount);
        var answer = RangeResponse.Parser.ParseFrom(result.Payload.Span);
        (answer.Kvs.Single().Key.ToStringUtf8(), answer.More, answer.Count).ShouldBe(("k9999", true, KeyCount));
    }

    [Fact]
    public void A_write_is_expensive_if_it_visits_thousands_of_keys_or_copies_megabytes()
    {
        IsExpensiveWrite(Do(Put("a"), Get("k0000", "k1000"), Get("large"))).ShouldBeFalse();
        IsExpensiveWrite(Do(Put("a"), Get("k", "l"))).ShouldBeTrue();
        IsExpensiveWrite(Do(Delete("k", "l"))).ShouldBeTrue();
        IsExpensiveWrite(Do([Put("a"), .. Enumerable.Repeat(Get("large"), 20)])).ShouldBeTrue();

        bool IsExpensiveWrite(TxnRequest txn) => _store.View.IsExpensiveWrite(Command.Encode(CommandKind.Txn, txn));
    }

    [Fact]
    public void Deleted_keys_count_in_a_read_of_an_old_revision()
    {
        _store.Apply(1, Command.Encode(CommandKind.Txn, Do(Delete("k", "l"))));

        IsExcessive(Do([.. Enumerable.Repeat(Get("k", "l"), 128)])).ShouldBeFalse();
        IsExcessive(Do([.. Enumerable.Repeat(Get("k", "l", revision: 1), 128)])).ShouldBeTrue();
    }

    [Fact]
    public void Keys_that_the_transaction_puts_count_in_its_later_ranges()
    {
        var puts = Enumerable.Range(0, 30).Select(i => Nested([.. Enumerable.Range(0, 60).Select(j => Put($"x{i}/{j}"))])).ToArray();
        var ranges = Enumerable.Repeat(Nested([.. Enumerable.Repeat(Get("x", "y"), 60)]), 30).ToArray();

        IsExcessive(Do([.. ranges, .. puts])).ShouldBeFalse();
        IsExcessive(Do([.. puts, .. ranges])).ShouldBeTrue();
    }

    private bool IsExcessive(TxnRequest txn) => _store.View.RejectIfExcessive(Command.Encode(CommandKind.Txn, txn)) is not null;

    private static ReadOnlyMemory<byte> ReadAllKeys(string options)
    {
        var range = RangeRequest.Parser.ParseJson(options);
        (range.Key, range.RangeEnd) = (Bytes("k"), Bytes("l"));
        return Command.Encode(CommandKind.Range, range);
    }

    private bool IsExpensive(TxnRequest txn) => IsExpensive(Command.Encode(CommandKind.Txn, txn));

    private bool IsExpensive(ReadOnlyMemory<byte> query) => ValueReader.TryAtOnce(_store.View, view => view.Query(query), out _) is null;
}
