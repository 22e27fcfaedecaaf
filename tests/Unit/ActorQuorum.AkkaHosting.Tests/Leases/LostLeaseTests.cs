using ActorQuorum.AkkaHosting.Tests.Harness;
using Akka.Coordination;

namespace ActorQuorum.AkkaHosting.Tests.Leases;

public sealed class LostLeaseTests
{
    private static readonly TimeSpan s_timeToLive = TimeSpan.FromSeconds(10);

    [Fact]
    [Trait("Length", "long")]
    public async Task A_system_without_a_quorum_loses_its_lease_before_another_one_gets_it()
    {
        await using var quorum = await InMemoryCluster.StartAsync(3);
        var leader = await quorum.LeaderAsync();
        var follower = quorum.Nodes.First(node => node != leader);
        await using var holder = new LeaseUser(follower, s_timeToLive, timeout: TimeSpan.FromSeconds(6));
        await using var other = new LeaseUser(leader, s_timeToLive);
        var lossCallback = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        (await holder["sbr"].Acquire(_ => lossCallback.SetResult(other["sbr"].CheckLease())).InTime()).ShouldBeTrue();

        foreach (var node in quorum.Nodes.Where(node => node != follower))
        {
            await quorum.CutAsync(follower, node);
            await quorum.CutAsync(node, follower);
        }

        // The request must wait for the abandoned lease to expire. A denial would make the split-brain resolver shut down its own side.
        (await other["sbr"].Acquire().InTime()).ShouldBeTrue();
        holder["sbr"].CheckLease().ShouldBeFalse();
        (await lossCallback.Task.InTime())
            .ShouldBeFalse("The holder was notified of the loss after the other system had acquired the lease.");
        (await Should.ThrowAsync<LeaseException>(() => holder["sbr"].Acquire().InTime()))
            .Message.ShouldContain("did not respond within 6 s");
    }

    /// <summary>The split-brain resolver treats any failure as a denied lease (Akka.Management #3397).</summary>
    [Fact]
    public async Task A_lease_request_survives_a_leader_election()
    {
        await using var quorum = await InMemoryCluster.StartAsync(3);
        var leader = await quorum.LeaderAsync();
        await using var user = new LeaseUser(quorum.Nodes.First(node => node != leader), timeToLive: TimeSpan.FromSeconds(3));

        foreach (var node in quorum.Nodes.Where(node => node != leader)) await quorum.CutAsync(leader, node);

        (await user["sbr"].Acquire().InTime()).ShouldBeTrue();
    }

    [Fact]
    public async Task Release_cancels_a_request_that_is_waiting_for_a_dead_holder()
    {
        await using var quorum = await InMemoryCluster.StartAsync(3);
        var leader = await quorum.LeaderAsync();
        var follower = quorum.Nodes.First(node => node != leader);
        await using var holder = new LeaseUser(follower, timeToLive: TimeSpan.FromSeconds(20));
        await using var other = new LeaseUser(leader);
        (await holder["singleton"].Acquire().InTime()).ShouldBeTrue();
        await follower.StopAsync();

        var waiting = other["singleton"].Acquire();
        (await other["singleton"].Release().InTime()).ShouldBeTrue();

        (await waiting.InTime()).ShouldBeFalse();
    }
}
