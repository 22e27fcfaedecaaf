using ActorQuorum.Copies;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Programs;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class StaleCopyTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_copy_of_a_follower_that_gets_only_heartbeats_is_stale(bool isEmbedded)
    {
        var cluster = new SimulatedCluster(nodes: 3, seed: 1);
        var entrance = new ClientRouter(cluster, ClientRouterKind.Direct);
        cluster.RunUntilConverged();
        var follower = cluster.Nodes.First(node => node != cluster.Leader);
        var program = cluster.StartProgram("service");
        var options = entrance.Options with { Endpoints = [$"{follower.Name}:2379"] };
        var programs = new ProgramSet(cluster, new() { Seed = 1, Faults = [] });
        var store = program.Run(async _ =>
            isEmbedded ? programs.Embed(follower) : entrance.Connect(program.Link, () => program.Process, options).Store);
        var copy = program.Run(async _ => new LocalCopy(store, StoreRange.All));
        cluster.RunFor(TimeSpan.FromSeconds(3));
        copy.Current.IsCurrent.ShouldBeTrue();

        cluster.Drop(message => message.To == follower.Name && message.Kind == "AppendEntries");
        cluster.Put(cluster.Leader!, "key", "");
        cluster.RunFor(TimeSpan.FromSeconds(6));

        copy.Current.IsCurrent.ShouldBeFalse();
        cluster.Drop(null);
        cluster.RunUntil(() => copy.Current is { IsCurrent: true, Entries.Count: 1 }, "the copy has the key");
    }

    [Theory]
    [InlineData(1, 7, true)]
    [InlineData(2, 7, true)]
    [InlineData(2, 1.5, false)]
    public void A_copy_reads_again_if_any_page_was_slow(int page, double seconds, bool readsAgain)
    {
        var cluster = new SimulatedCluster(nodes: 1, seed: 1);
        cluster.RunUntilConverged();
        var loaded = cluster.Run(async program =>
        {
            await Task.WhenAll(Enumerable.Range(0, 100).Select(i => program.Store.PutAsync($"{i}", "")));
            var gateway = new DelayedQuery(program.Store.Gateway, page, async () =>
            {
                await program.Store.PutAsync("late", "");
                await Task.Delay(TimeSpan.FromSeconds(seconds), program.Time);
            });
            await using var copy = new LocalCopy(new QuorumStore(gateway), StoreRange.All);
            return await copy.LoadAsync();
        });

        loaded.IsCurrent.ShouldBeTrue();
        loaded.Entries.ContainsKey("late").ShouldBe(readsAgain);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_overloaded_node_is_up_to_date_while_it_applies_writes(bool applies)
    {
        var cluster = new SimulatedCluster(nodes: 1, seed: 1);
        cluster.RunUntilConverged();
        var node = new OverloadedNode(cluster.Leader!.Actors!.View.Status, applies);

        cluster.Run(program => ReadProbe.IsUpToDateAsync(node, TimeSpan.FromSeconds(2), program.Time, default)).ShouldBe(applies);
    }

    private sealed class DelayedQuery(IStoreGateway inner, int number, Func<Task> delay) : GatewayDecorator(inner)
    {
        private int _queries;

        public override async Task<CommandResult> QueryAsync(
            StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
        {
            var result = await base.QueryAsync(query, consistency, cancellationToken);
            if (++_queries == number) await delay();
            return result;
        }
    }

    private sealed class OverloadedNode(NodeStatus status, bool applies) : IQuorumNode
    {
        private int _reads;

        public NodeStatus Status => status with { AppliedIndex = applies ? _reads / 3 : 0 };

        public Task Completion => throw new NotSupportedException();

        public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken)
        {
            _reads++;
            throw new QuorumException(QuorumError.Overloaded, "too many requests");
        }
    }
}
