using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine.Transactions;

public sealed class TxnConflictTests
{
    private const string Letters = "abcdefghijklmnop";

    private readonly Random _random = new(1);

    [Fact]
    public void Deeply_nested_writes_conflict_as_in_the_model()
    {
        var conflicts = 0;
        for (var i = 0; i < 5000; i++)
        {
            var txn = Txn([], CreateBranch(depth: 4), CreateBranch(depth: 4));
            new StoreModel().Txn(txn, out var expected);

            TxnFields.Parse(txn.ToByteArray(), out var fields).ShouldBeNull();
            fields.HasConflict().ShouldBe(expected is not null, $"{txn}");
            if (expected is not null) conflicts++;
        }

        conflicts.ShouldBeInRange(500, 4500);
    }

    private RequestOp[] CreateBranch(int depth) => [.. Enumerable.Range(0, _random.Next(3)).Select(_ => CreateOperation(depth))];

    private RequestOp CreateOperation(int depth) => _random.Next(depth > 0 ? 12 : 6) switch
    {
        < 3 => Put(CreateKey()),
        3 => Delete(CreateKey()),
        4 => Delete(CreateKey(), CreateKey()),
        5 => Delete(CreateKey(), ToTheEnd),
        _ => Nested([], CreateBranch(depth - 1), CreateBranch(depth - 1)),
    };

    private string CreateKey() => Letters[_random.Next(Letters.Length)] + (_random.Next(8) == 0 ? "\0" : "");
}
