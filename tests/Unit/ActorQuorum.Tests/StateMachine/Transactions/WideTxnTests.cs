using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Tests.Lsm;
using Google.Protobuf;

namespace ActorQuorum.Tests.StateMachine.Transactions;

public sealed class WideTxnTests
{
    private static readonly TxnRequest s_puts = new()
    {
        Success = { Enumerable.Range(0, 5000).Select(i => new RequestOp { RequestPut = new() { Key = ByteString.CopyFromUtf8($"{i}") } }) },
    };

    [Fact]
    public void Only_a_marked_command_exceeds_the_old_limit_and_it_leaves_the_event_loop()
    {
        var fixture = IndexFixture.Create();

        fixture.Apply(Command.Encode(CommandKind.Txn, s_puts))!.Error.ShouldBe(Rejection.TooManyOperations.Error);
        CommandSet.Current.GetLevel(Mark(s_puts)).ShouldBe(FeatureLevel.WideTxns);
        TxnFields.Read(Mark(s_puts)[Command.PrefixBytes..], out var fields).ShouldBeNull();
        RequestCost.IsExpensiveWrite(fields, fixture.Store.View.Keys).ShouldBeTrue();
        (fixture.Apply(Mark(s_puts))!.Revision, fixture.Store.View.Keys.Live).ShouldBe((2, 5000));
    }

    [Theory]
    [InlineData(129, 1)]
    [InlineData(1, 129)]
    [InlineData(65, 2)]
    public void Nesting_keeps_its_limit(int width, int depth)
    {
        TxnRequest txn = new();
        for (var i = 0; i < depth; i++) txn = new() { Success = { Enumerable.Repeat(new RequestOp { RequestTxn = txn }, width) } };

        IndexFixture.Create().Apply(Mark(txn))!.Error.ShouldBe(Rejection.TooManyOperations.Error);
    }

    [Fact]
    public void Reading_each_written_key_is_not_excessive()
    {
        var txn = s_puts.Clone();
        foreach (var step in txn.Success) step.RequestPut.Value = ByteString.CopyFrom(new byte[100]);
        txn.Success.Add(s_puts.Success.Select(step => new RequestOp { RequestRange = new() { Key = step.RequestPut.Key } }));

        TxnFields.Parse(txn.ToByteArray(), TxnFields.WideLimit, out var fields).ShouldBeNull();
        RequestCost.IsExcessive(fields, new KeyValueStore().View.Keys, 1).ShouldBeFalse();
    }

    private static ReadOnlyMemory<byte> Mark(TxnRequest txn) =>
        Command.Encode(CommandKind.Txn, [.. TxnFields.WidePrefix, .. txn.ToByteArray()], Caller.Process);
}
