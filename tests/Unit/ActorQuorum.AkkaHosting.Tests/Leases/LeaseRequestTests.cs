using ActorQuorum.AkkaHosting.Leases;
using ActorQuorum.AkkaHosting.Tests.Harness;
using ActorQuorum.Locks;

namespace ActorQuorum.AkkaHosting.Tests.Leases;

public sealed class LeaseRequestTests
{
    /// <summary>
    /// Other implementations reported a lease as acquired before it was stored, so a second system could take it (Akka.Management #3402).
    /// </summary>
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_lease_is_granted_only_after_it_is_stored_even_if_requests_and_responses_are_lost()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        var runs = new InstanceTracker();
        await Task.WhenAll(Enumerable.Range(1, 3).Select(UseAsync)).InTime();
        runs.MaxConcurrent.ShouldBe(1);

        async Task UseAsync(int seed)
        {
            await using var locks = new QuorumLocks(new(new LossyNode(node, seed)), new() { TimeToLive = TimeSpan.FromSeconds(5) });
            for (var i = 0; i < 5; i++)
            {
                // The request is denied if another holder keeps the lock long enough to renew its lease.
                if (await new LeaseRequest(locks, "sbr", Eventually.Deadline).RunAsync(default) is not { } held) continue;
                runs.Begin($"{seed}");
                await Task.Yield();
                runs.End($"{seed}");
                await held.DisposeAsync();
            }
        }
    }

    /// <summary>
    /// A new leader resets all lease timers, which looks like a renewal. If the request were denied for that reason, the split-brain
    /// resolver would shut down the surviving side.
    /// </summary>
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_dead_holder_does_not_seem_alive_after_elections()
    {
        await using var quorum = await InMemoryCluster.StartAsync(3);
        var node = await quorum.LeaderAsync();
        var dead = quorum.Nodes.First(other => other != node);
        await using var lost = new QuorumLocks(dead.Store, new() { TimeToLive = TimeSpan.FromSeconds(6) });
        (await new LeaseRequest(lost, "sbr", Eventually.Deadline).RunAsync(default).InTime()).ShouldNotBeNull();
        await dead.StopAsync().InTime();

        await using var locks = new QuorumLocks(new(new InterruptedNode(node, interruptions: 3, ElectAsync)));
        await using var held = await new LeaseRequest(locks, "sbr", Eventually.Deadline).RunAsync(default).InTime();
        held.ShouldNotBeNull();

        async Task ElectAsync()
        {
            var leader = await quorum.LeaderAsync(quorum.Nodes.Where(other => other != dead));
            await leader.HandOverAsync(Eventually.Deadline);
        }
    }
}
