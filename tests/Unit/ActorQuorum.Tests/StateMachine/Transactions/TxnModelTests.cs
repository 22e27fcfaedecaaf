using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using FsCheck;
using FsCheck.Fluent;
using Google.Protobuf;
using static ActorQuorum.Tests.StateMachine.StoreHelpers;

namespace ActorQuorum.Tests.StateMachine.Transactions;

[Trait("Row", "RN-2")]
public sealed class TxnModelTests
{
    [Theory]
    [Trait("Kind", "search")]
    [Trait("Length", "long")]
    [InlineData(FixedCases.Seed)]
    public void Transactions_give_the_same_answers_and_errors_as_in_the_model(ulong firstSeed)
    {
        int executed = 0, refused = 0, queried = 0;
        Prop.ForAll(Gen.ArrayOf(TxnScripts.Txn, 60).ToArbitrary(), script =>
        {
            var store = new KeyValueStore();
            var model = new StoreModel();
            foreach (var txn in script)
            {
                var command = Command.Encode(CommandKind.Txn, txn);
                var isQuery = TxnFields.Read(txn.ToByteArray(), out var fields) is null && fields.IsReadOnly;
                var queryResult = isQuery ? store.View.Query(command) : null;
                var result = store.Apply(1, command);
                queryResult?.Payload.ToArray().ShouldBe(result.Payload.ToArray());

                var expected = model.Txn(txn, out var error);
                (result.Error, result.Revision).ShouldBe((error, model.Revision), $"{txn}");
                if (expected is not null)
                {
                    TxnResponse.Parser.ParseFrom(result.Payload.Span).ShouldBe(expected, $"{txn}");
                    result.Payload.Length.ShouldBe(expected.CalculateSize(), "the payload's size was computed exactly");
                }

                Compact(store, model.Revision - 20).Error.ShouldBe(model.Compact(model.Revision - 20));
                (executed, refused, queried) =
                    (executed + (error is null ? 1 : 0), refused + (error is null ? 0 : 1), queried + (isQuery ? 1 : 0));
            }
        }).Check(FixedCases.From(firstSeed).WithMaxTest(60));
        Math.Min(executed, Math.Min(refused, queried)).ShouldBeGreaterThan(100, "the scripts reach all outcomes");
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(FixedCases.Seed)]
    public void A_transaction_whose_answer_is_too_large_changes_nothing(ulong firstSeed)
    {
        var rolledBack = 0;
        Prop.ForAll(Gen.ArrayOf(TxnScripts.Txn, 80).ToArbitrary(), script =>
        {
            var store = new KeyValueStore(responseLimitBytes: 60);
            var unbounded = new KeyValueStore();
            foreach (var txn in script)
            {
                var command = Command.Encode(CommandKind.Txn, txn);
                var view = store.View;
                var before = ContentDigest.Compute(view);
                var result = store.Apply(1, command);
                if (result.Code == Rejection.ResponseTooLarge.Code)
                {
                    result.ShouldBe(Rejection.ResponseTooLarge.At(view.Revision));
                    rolledBack++;
                }
                else
                {
                    unbounded.Apply(1, command).Payload.ToArray().ShouldBe(result.Payload.ToArray());
                }

                Digest(store).ShouldBe(Digest(unbounded));
                ContentDigest.Compute(view).ShouldBe(before, "a view never changes");
                Compact(store, view.Revision - 5);
                Compact(unbounded, view.Revision - 5);
            }
        }).Check(FixedCases.From(firstSeed).WithMaxTest(20));
        rolledBack.ShouldBeGreaterThan(20, "the scripts reach the limit");

        static string Digest(KeyValueStore store) => ContentDigest.Compute(store.View);
    }

    [Theory]
    [Trait("Kind", "search")]
    [Trait("Length", "medium")]
    [InlineData(FixedCases.Seed)]
    public void The_store_accepts_the_same_transactions_as_the_generated_parser(ulong firstSeed)
    {
        // Valid messages with one changed byte pass more checks than random bytes.
        var damaged =
            from txn in TxnScripts.Txn
            from at in Gen.Choose(0, int.MaxValue - 1)
            from value in Gen.Elements<byte>(0, 1, 2, 3, 8, 10, 18, 26, 34, 58, 127, 128, 255)
            select Damage(txn.ToByteArray(), at, value);
        int valid = 0, invalid = 0;
        Prop.ForAll(damaged.ToArbitrary(), message =>
        {
            var isMessage = TxnFields.Read(message, out _) != Rejection.MalformedMessage;
            isMessage.ShouldBe(Parses(message), Convert.ToHexString(message));
            (valid, invalid) = isMessage ? (valid + 1, invalid) : (valid, invalid + 1);
        }).Check(FixedCases.From(firstSeed).WithMaxTest(5000));
        Math.Min(valid, invalid).ShouldBeGreaterThan(100);

        static byte[] Damage(byte[] message, int at, byte value)
        {
            if (message.Length > 0)
            {
                message[at % message.Length] = value;
            }

            return message;
        }
    }

    private static bool Parses(byte[] message)
    {
        try
        {
            TxnRequest.Parser.ParseFrom(message);
            return true;
        }
        catch (InvalidProtocolBufferException)
        {
            return false;
        }
    }
}
