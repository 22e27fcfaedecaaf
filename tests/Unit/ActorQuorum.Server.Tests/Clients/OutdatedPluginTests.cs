using ActorQuorum.Client;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class OutdatedPluginTests
{
    private const string Advice = "update its ActorQuorum packages";

    [Theory]
    [InlineData(FeatureLevel.Appends)]
    [InlineData(FeatureLevel.StrictAppends)]
    public async Task An_append_that_names_no_writer_is_rejected(int level)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await fixture.Node.ProposeAsync(StringCommands.Put("key", "a write session needs an applied entry"));
        using var client = new QuorumClient(fixture.Server.Address);
        var request = OldJournalPlugin.BeginAppend(TestEvents.Keys, records: 1, IndexPacking.Auto, level);
        TestEvents.Record("a", 1, "t", "").AddTo(request, new());

        var error = await Should.ThrowAsync<QuorumException>(client.Store.ExecuteAsync(CommandKind.Append, request, default));

        (error.Error, error.Message.EndsWith(Advice, StringComparison.Ordinal)).ShouldBe((QuorumError.Refused, true));
    }

    [Theory]
    [InlineData("akka-persistence/j/w", true, true)]
    [InlineData("akka-persistence/j/w", false, false)]
    [InlineData("akka-persistence/j/saw", true, false)]
    [InlineData("other/j/w", true, false)]
    public async Task A_transaction_is_rejected_only_if_it_stores_events(string comparedKey, bool puts, bool isRejected)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new QuorumClient(fixture.Server.Address);
        var key = Google.Protobuf.ByteString.CopyFromUtf8(comparedKey);
        var txn = new TxnRequest { Compare = { Txn.ModifiedBefore(key, 1024) }, Success = { puts ? Txn.Put(key, key) : Txn.Delete(key) } };

        var error = await Record.ExceptionAsync(() => client.Store.CommitAsync(txn, default));

        (error?.Message.EndsWith(Advice, StringComparison.Ordinal)).ShouldBe(isRejected ? true : null);
    }
}
