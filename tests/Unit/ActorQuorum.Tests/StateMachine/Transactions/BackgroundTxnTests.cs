using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine.Transactions;

[Trait("Row", "RN-2")]
public sealed class BackgroundTxnTests
{
    private const int KeyCount = 5000;
    private readonly KeyValueStore _store = new(responseLimitBytes: 1000);

    public BackgroundTxnTests()
    {
        for (var i = 0; i < KeyCount; i++) _store.Apply(1, Command.Encode(CommandKind.Put, Put($"k{i:0000}").RequestPut));
    }

    private string Digest => ContentDigest.Compute(_store.View);

    [Fact]
    public void Readers_see_the_previous_state_until_the_transaction_is_complete()
    {
        var before = Digest;
        Begin(Do(Put("z"), Delete("k", "l"), Put("a"))).Invoke();

        CommandResult? result;
        do
        {
            Digest.ShouldBe(before);
            result = _store.Continue();
        }
        while (result is null);

        Format(result).ShouldBe("then; put@5002; del@5002 5000; put@5002");
        Format(_store.View.Query(Command.Encode(CommandKind.Txn, Do(Get("a", "zz")))))
            .ShouldBe("then; get@5002 2 a=v/5002/5002/1 z=v/5002/5002/1");
    }

    [Fact]
    public void A_transaction_that_fails_after_a_write_changes_nothing()
    {
        var before = Digest;
        Begin(Do(Put("a"), Get("k", "l"))).Invoke();

        _store.Continue().ShouldBe(Rejection.ResponseTooLarge.At(KeyCount + 1));
        Digest.ShouldBe(before);
    }

    [Fact]
    public void Compacted_versions_are_freed_only_after_the_transaction()
    {
        _store.Apply(1, Command.Encode(CommandKind.Put, Put("k0000").RequestPut));
        _store.Apply(1, Command.Encode(CommandKind.Put, Put("k0000").RequestPut));
        using (_store.Files.Capture())
            _store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = _store.Revision }));
        var work = Begin(Do(Put("a"), Get("k", "l")));

        _store.Compactions.FreeBatch();
        _store.Compactions.IsFreeing.ShouldBeTrue();

        work();
        _store.Continue().ShouldNotBeNull();
        _store.Compactions.IsFreeing.ShouldBeFalse();
    }

    /// <summary>Otherwise the leader would refuse to renew a lease that it has already granted.</summary>
    [Fact]
    public void An_earlier_lease_grant_is_reported_while_the_transaction_runs()
    {
        _store.Apply(1, Command.Encode(CommandKind.LeaseGrant, new LeaseGrantRequest { ID = 7, TTL = 60 }));
        Begin(Do(Delete("k", "l")));

        _store.Leases.TakeChanges().ShouldNotBeNull().Changes.Single().Id.ShouldBe(7);
        _store.Leases.TakeChanges().ShouldBeNull();
    }

    private static string Format(CommandResult result) => FormatResponse(TxnResponse.Parser.ParseFrom(result.Payload.Span));

    private Action Begin(TxnRequest txn)
    {
        _store.Begin(1, Command.Encode(CommandKind.Txn, txn)).ShouldBeNull();
        return _store.Current.BackgroundWork.ShouldNotBeNull();
    }
}
