using ActorQuorum.Actors.Storage;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.Replicas;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.Tests.Lsm;

public sealed class KeyPrefetchTests
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(8, 8)]
    [InlineData(9, 0)]
    [InlineData(128, 0)]
    public void A_member_that_is_behind_searches_only_the_keys_of_small_transactions_twice(int puts, int fetched)
    {
        var txn = Txns.Do([.. Enumerable.Range(0, puts).Select(number => Txns.Put($"key{number}"))]);

        KeyPrefetch.FindPuts(new Entry(1, 1, EntryKind.Command, Command.Encode(CommandKind.Txn, txn))).Count.ShouldBe(fetched);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(128)]
    public void A_waiting_entry_is_read_ahead_only_once(int puts)
    {
        var command = Command.Encode(CommandKind.Txn, Txns.Do([.. Enumerable.Range(0, puts).Select(number => Txns.Put($"key{number}"))]));
        List<Entry> waiting = [.. Enumerable.Range(1, 10).Select(index => new Entry(index, 1, EntryKind.Command, command))];
        var prefetch = new KeyPrefetch(TestReplica.Create(new RecordedPeers()).View);
        Action work = () => { };

        var first = prefetch.AddFetching(work, waiting);
        first();

        first.ShouldNotBeSameAs(work);
        prefetch.AddFetching(work, waiting).ShouldBeSameAs(work);
    }
}
