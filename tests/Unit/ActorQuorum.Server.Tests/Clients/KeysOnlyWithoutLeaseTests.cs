using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>Leased keys and locks work on etcd 3.7, whose keys-only reads return no leases.</summary>
public sealed class KeysOnlyWithoutLeaseTests
{
    private static readonly TimeSpan s_hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task A_leased_key_is_lost_only_when_it_is_deleted()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        var etcd = new Etcd37(node.Store.Gateway);
        var lost = new TaskCompletionSource();
        using var stop = new CancellationTokenSource();
        var keeping = new LeasedKey(new(etcd), "replica", "", s_hour, TimeProvider.System) { Lost = () => lost.TrySetResult() }
            .KeepAsync(stop.Token);

        (await Task.WhenAny(etcd.Watched.Task, lost.Task).InTime()).ShouldBeSameAs(etcd.Watched.Task);
        await node.Store.DeleteAsync("replica").InTime();

        await lost.Task.InTime();
        await stop.CancelAsync();
        await keeping.InTime();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(QueuePosition.MaxKeys)]
    public async Task A_lock_has_one_holder_and_passes_to_its_waiter(int dataKeys)
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await node.Store.PutAsync("job/older-data", "").InTime();
        await using var first = CreateLocks(node);
        await using var second = CreateLocks(node);
        var held = await first.AcquireAsync("job").InTime();
        for (var i = 0; i < dataKeys; i++) await node.Store.PutAsync($"job/data-{i}", "").InTime();

        (await second.TryAcquireAsync("job").InTime()).ShouldBeNull();
        (await second.TryAcquireReadAsync("job").InTime()).ShouldBeNull();
        (await second.TryAcquireAsync("job", TimeSpan.FromMilliseconds(1)).InTime()).ShouldBeNull();
        (await second.FindHolderAsync("job", CancellationToken.None).InTime()).ShouldNotBeNull().Id.ShouldBe(held.LeaseId);
        var waiting = second.AcquireAsync("job");
        held.IsHeld.ShouldBeTrue();
        await held.DisposeAsync();

        (await waiting.InTime()).FencingToken.ShouldBeGreaterThan(held.FencingToken);
    }

    private static QuorumLocks CreateLocks(QuorumNode node) => new(new(new Etcd37(node.Store.Gateway)), new() { TimeToLive = s_hour });

    private sealed class Etcd37(IStoreGateway node) : IStoreGateway
    {
        public TaskCompletionSource Watched { get; } = new();

        public bool ReauthorizesWatches => false;

        public async Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
            OmitLeases(command, await node.ProposeAsync(command, cancellationToken));

        public async Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
            OmitLeases(query, await node.QueryAsync(query, consistency, cancellationToken));

        public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken)
        {
            Watched.TrySetResult();
            return node.WatchAsync(watch, cancellationToken);
        }

        private static CommandResult OmitLeases(StoreRequest request, CommandResult result)
        {
            if (!result.IsSuccess) return result;
            if (request.Kind == CommandKind.Range)
            {
                var range = RangeResponse.Parser.ParseFrom(result.Payload.Span);
                OmitLeases(RangeRequest.Parser.ParseFrom(request.Message.Span), range);
                return result with { Payload = range.ToByteArray() };
            }

            if (request.Kind != CommandKind.Txn) return result;
            var asked = TxnRequest.Parser.ParseFrom(request.Message.Span);
            var response = TxnResponse.Parser.ParseFrom(result.Payload.Span);
            foreach (var (operation, outcome) in (response.Succeeded ? asked.Success : asked.Failure).Zip(response.Responses))
                OmitLeases(operation.RequestRange, outcome.ResponseRange);
            return result with { Payload = response.ToByteArray() };
        }

        private static void OmitLeases(RangeRequest? request, RangeResponse response)
        {
            if (request is not { KeysOnly: true }) return;
            foreach (var key in response.Kvs) key.Lease = 0;
        }
    }
}
