using ActorQuorum.AkkaHosting.Tests.Harness;
using Akka.Actor;
using Akka.Hosting;
using static ActorQuorum.AkkaHosting.Tests.Discovery.FormingSystem;

namespace ActorQuorum.AkkaHosting.Tests.Discovery;

public sealed class FoundingTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task Processes_that_all_find_no_cluster_form_one()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using FormingSystem a = new(node), b = new(node), c = new(node);

        // No claim reaches the store until all three have found it empty.
        var (claims, allClaim) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        foreach (var system in new[] { a, b, c })
        {
            system.Link.BeforeTransaction = () =>
            {
                if (Interlocked.Increment(ref claims) == 3) allClaim.SetResult();
                return allClaim.Task;
            };
            system.Connect();
        }

        await ShouldFormOneClusterAsync(a, b, c);
        (await node.Leases.ListAsync()).Count.ShouldBe(3);
    }

    [Fact]
    public async Task Hosts_with_embedded_nodes_form_a_cluster_and_a_graceful_stop_deletes_the_key()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        Task<ShopNode> StartAsync() => ShopNode.StartAsync(
            node,
            akka => akka.WithQuorumClusterFormation(options => options.TimeToLive = TimeToLive)
                .AddHocon(ResolverCluster.IdleResolvers, HoconAddMode.Prepend),
            null);
        await using ShopNode first = await StartAsync(), second = await StartAsync();
        await Eventually.ShouldBeAsync(() => first.Members.Length == 2 && second.Members.Length == 2, "both hosts are up");

        await CoordinatedShutdown.Get(second.System).Run(CoordinatedShutdown.ClrExitReason.Instance).InTime();

        await Eventually.ShouldBeAsync(
            async () => await ReadKeysAsync(node) is [var key] && key.Value == $"member {first.Cluster.SelfAddress}", "one key is left");
        (await node.Leases.GetAsync((await ReadKeysAsync(node))[0].Lease))!.TimeToLive.ShouldBe(TimeToLive);
    }

    [Fact]
    public async Task A_founder_that_stalls_after_its_claim_is_replaced_and_later_joins_the_new_cluster()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using FormingSystem founder = new(node), other = new(node);
        var resume = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        founder.Link.AfterTransaction = () => resume.Task;
        founder.Connect();
        await Eventually.ShouldBeAsync(async () => (await ReadKeysAsync(node)).Length == 1, "the founder has its claim");
        await other.Connect().ShouldKeepWaitingAsync();

        // To the other processes, this is the same as the death of the bootstrapping process.
        founder.Time.Pause(TimeToLive);
        await ExpireAsync(node, await ReadKeysAsync(node));
        await ShouldFormOneClusterAsync(other);

        resume.SetResult();
        await ShouldFormOneClusterAsync(other, founder);
    }

    [Fact]
    public async Task A_claim_with_an_unknown_outcome_does_not_block_the_founding()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using var founder = new FormingSystem(node);
        var answers = 0;

        // The first transaction is the claim, and the third offers the bootstrapping process as a contact.
        founder.Link.AfterTransaction = () => Interlocked.Increment(ref answers) is 1 or 3
            ? throw new QuorumException(QuorumError.OutcomeUnknown, "the answer was lost")
            : Task.CompletedTask;

        await ShouldFormOneClusterAsync(founder.Connect());
        await Eventually.ShouldBeAsync(() => Volatile.Read(ref answers) == 4, "the founder repeats its offer");
        (await ReadKeysAsync(node)).ShouldHaveSingleItem().Value.ToString().ShouldBe($"member {founder.Cluster.SelfAddress}");
    }
}
