using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using Google.Protobuf;
using static ActorQuorum.Etcd.Compare.Types;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine.Transactions;

/// <summary>Tests invalid transactions. Error codes and messages match etcd 3.4.23 unless a comment says otherwise.</summary>
[Trait("Row", "RN-2")]
public sealed class TxnRefusalTests
{
    private const string NoKey = "etcdserver: key is not provided";
    private const string DuplicateKey = "etcdserver: duplicate key given in txn request";
    private const string TooMany = "etcdserver: too many operations in txn request";
    private const string NoOperation = "etcdserver: key not found";

    private static readonly Compare s_compare = Version("a", CompareResult.Equal, 0);

    private readonly KeyValueStore _store = new();

    [Fact]
    public void A_transaction_cannot_put_a_key_twice_or_put_and_delete_it()
    {
        ShouldBeRefused(DuplicateKey, Do(Put("k"), Put("k")));
        ShouldBeRefused(DuplicateKey, Do(Put("k"), Delete("k")));
        ShouldBeRefused(DuplicateKey, Do(Delete("k"), Put("k")));
        ShouldBeRefused(DuplicateKey, Do(Delete("j", "l"), Put("k")));
        ShouldBeRefused(DuplicateKey, Txn([], [], Put("k"), Put("k")));
        ShouldBeRefused(DuplicateKey, Do(Delete("b", ToTheEnd), Delete("j", "k"), Delete("k"), Delete("z"), Put("k")));
    }

    [Fact]
    public void Nested_writes_count_whether_or_not_their_branch_is_taken()
    {
        ShouldBeRefused(DuplicateKey, Do(Put("k"), Nested(Put("k"))));
        ShouldBeRefused(DuplicateKey, Do(Nested(Put("k")), Nested(Put("k"))));
        ShouldBeRefused(DuplicateKey, Do(Nested(Put("k")), Else(Put("k"))));
        ShouldBeRefused(DuplicateKey, Do(Else(Put("k")), Nested(Put("k"))));
        ShouldBeRefused(DuplicateKey, Do(Nested([], [Put("k")], Put("k")), Else(Put("k"))));
        ShouldBeRefused(DuplicateKey, Do(Delete("k"), Nested(Put("k"))));
        ShouldBeRefused(DuplicateKey, Do(Nested(Put("k")), Delete("k")));
        ShouldBeRefused(DuplicateKey, Do(Nested(Delete("k")), Nested(Put("k"))));
        ShouldBeRefused(DuplicateKey, Do(Else(Delete("k")), Put("k")));
    }

    [Fact]
    public void Transactions_that_etcd_accepts_are_accepted()
    {
        ShouldBeAccepted(Do(Delete("j", "k"), Put("k")));
        ShouldBeAccepted(Txn([], [Put("k")], Put("k")));
        ShouldBeAccepted(Do(Delete("k"), Delete("k"), Delete("a", "z"), Delete("a", "z")));
        ShouldBeAccepted(Do(Nested([], [Put("k")], Put("k"))));
        ShouldBeAccepted(Do(Nested([], [Delete("k")], Put("k"))));
        ShouldBeAccepted(Do(Nested(Put("k")), Nested(Delete("k"))));

        // etcd's check has gaps: it misses a delete with a range_end that is not above the key.
        ShouldBeAccepted(Do(Delete("a", ToTheEnd), Put("k")));
        ShouldBeAccepted(Do(Delete("\0", ToTheEnd), Put("k")));
        ShouldBeAccepted(Do(Delete("z", "a"), Put("k")));
    }

    [Fact]
    public void The_number_of_compares_and_operations_is_limited()
    {
        var many = Enumerable.Repeat(Get("r"), 129).ToArray();
        ShouldBeAccepted(Txn([.. Enumerable.Repeat(s_compare, 128)], many[1..], many[1..]));
        ShouldBeRefused(TooMany, Do(many));
        ShouldBeRefused(TooMany, Txn([], [], many));
        ShouldBeRefused(TooMany, Txn([.. Enumerable.Repeat(s_compare, 129)], []));
    }

    [Fact]
    public void A_nested_transaction_shares_the_limit_of_the_outer_one()
    {
        var gets = Enumerable.Repeat(Get("r"), 127).ToArray();
        ShouldBeAccepted(Do([.. gets[1..], Nested(Get("r"))]));
        ShouldBeRefused(TooMany, Do([.. gets, Nested(Get("r"))]));
        ShouldBeAccepted(Do([.. gets, Nested()]));
        ShouldBeAccepted(Do(Nested([.. Enumerable.Repeat(s_compare, 127)], [])));
        ShouldBeRefused(TooMany, Do(Nested([.. Enumerable.Repeat(s_compare, 128)], [])));
    }

    [Fact]
    public void The_depth_of_nesting_is_limited()
    {
        Apply(Deep(128)).IsSuccess.ShouldBeTrue();
        (Apply(Deep(129)).Code, Apply(Deep(129)).Error).ShouldBe((3, TooMany));
        (Apply(Deep(100_000)).Code, Apply(Deep(100_000)).Error).ShouldBe((3, TooMany));

        // The generated classes cannot create messages of this depth.
        static ReadOnlyMemory<byte> Deep(int depth)
        {
            var bytes = new byte[2 + (depth * 10)];
            var start = bytes.Length;
            for (var i = 0; i < depth; i++)
            {
                Prepend(0x22);
                Prepend(0x12);
            }

            return Command.AddPrefix(bytes[(start - 2)..], CommandKind.Txn);

            void Prepend(byte tag)
            {
                var length = bytes.Length - start;
                var size = CodedOutputStream.ComputeLengthSize(length);
                start -= size + 1;
                bytes[start] = tag;
                for (var at = 1; at <= size; at++, length >>= 7)
                {
                    bytes[start + at] = (byte)((length & 0x7F) | (at < size ? 0x80 : 0));
                }
            }
        }
    }

    [Fact]
    public void Every_compare_and_operation_needs_a_key()
    {
        ShouldBeRefused(NoKey, Txn([Version("", CompareResult.Equal, 0)], []));
        ShouldBeRefused(NoKey, Do(Put("")));
        ShouldBeRefused(NoKey, Do(Get("")));
        ShouldBeRefused(NoKey, Txn([], [], Delete("")));
        ShouldBeRefused(NoKey, Do(Else(Put(""))));
        ShouldBeRefused(NoOperation, Do(new RequestOp()));
    }

    [Fact]
    public void Errors_have_the_same_precedence_as_in_etcd()
    {
        ShouldBeRefused(NoKey, Do(Put(""), Nested([.. Enumerable.Repeat(Get("r"), 128)])));
        ShouldBeRefused(TooMany, Do(Nested([.. Enumerable.Repeat(Get("r"), 128)]), Put("")));
        ShouldBeRefused(NoKey, Txn([], [Put("k"), Put("k")], Put("")));
        ShouldBeRefused(NoKey, Txn([Version("", CompareResult.Equal, 0)], [new RequestOp()]));
        ShouldBeRefused(DuplicateKey, Do(Put("k", lease: 7), Put("k")));
    }

    [Fact]
    public void A_missing_lease_is_only_an_error_in_the_executed_branch()
    {
        ShouldBeRefused("etcdserver: requested lease not found", Do(Put("a"), Put("k", lease: 7)), code: 5);
        ShouldBeRefused("etcdserver: requested lease not found", Do(Put("a"), Nested(Put("k", lease: 7))), code: 5);
        ShouldBeAccepted(Txn([], [], Put("k", lease: 7)));
        ShouldBeAccepted(Do(Else(Put("k", lease: 7))));
    }

    [Fact]
    public void A_put_can_only_keep_a_value_from_before_the_transaction()
    {
        ShouldBeRefused(NoOperation, Do(Put("a"), PutKeepingValue("k")));
        ShouldBeRefused(NoOperation, Do(Nested(Put("k")), PutKeepingValue("j")));
        ShouldBeAccepted(Txn([], [], PutKeepingValue("k")));
        ShouldBeAccepted(Do(Put("k")));
        ShouldBeAccepted(Do(PutKeepingValue("k"), Get("k")));
    }

    /// <summary>etcd 3.4 crashes here, on every node and again at each start.</summary>
    [Fact]
    public void A_put_cannot_keep_a_value_that_the_same_transaction_has_deleted()
    {
        ShouldBeAccepted(Do(Put("k")));
        ShouldBeRefused(NoOperation, Do(Delete("a", ToTheEnd), PutKeepingValue("k")));
        ShouldBeRefused(NoOperation, Do(Put("b"), Nested(Delete("a", ToTheEnd)), PutKeepingValue("k")));
        ShouldBeAccepted(Do(PutKeepingValue("k")));
    }

    [Fact]
    public void Puts_are_checked_before_ranges()
    {
        const string Future = "etcdserver: mvcc: required revision is a future revision";
        ShouldBeRefused(Future, Do(Put("a"), Get("a", revision: 2)), code: 11);
        ShouldBeRefused(NoOperation, Do(Get("a", revision: 2), Nested(PutKeepingValue("k"))));
        ShouldBeAccepted(Txn([], [], Get("a", revision: 2)));
    }

    [Theory]
    [InlineData("0A0100")]
    [InlineData("1201")]
    [InlineData("12020A05")]
    [InlineData("1204120209FF")]
    [InlineData("1204220212FF")]
    [InlineData("1A0422021201")]
    public void Bytes_that_are_not_a_transaction_are_refused(string message) =>
        _store.Apply(1, (byte[])[1, 4, .. Convert.FromHexString(message)]).ShouldBe(Rejection.MalformedMessage.At(1));

    private static RequestOp PutKeepingValue(string key) => new() { RequestPut = new PutRequest { Key = Bytes(key), IgnoreValue = true } };

    private CommandResult Apply(ReadOnlyMemory<byte> command) => _store.Apply(1, command);

    private void ShouldBeAccepted(TxnRequest txn)
    {
        var result = Apply(Command.Encode(CommandKind.Txn, txn));
        result.IsSuccess.ShouldBeTrue($"{result.Error}: {txn}");
    }

    private void ShouldBeRefused(string error, TxnRequest txn, int code = 3)
    {
        var before = ContentDigest.Compute(_store.View);
        var result = Apply(Command.Encode(CommandKind.Txn, txn));
        (result.Code, result.Error).ShouldBe((code, error), $"{txn}");
        ContentDigest.Compute(_store.View).ShouldBe(before);
    }
}
