using ActorQuorum.Stores;
using Akka;
using Akka.Actor;
using Akka.Cluster;
using Akka.Coordination;
using static ActorQuorum.AkkaHosting.Tests.Discovery.FormingSystem;

namespace ActorQuorum.AkkaHosting.Tests.Discovery;

public sealed class LostKeyTests
{
    private const string KeepsRunning = "akka.cluster.run-coordinated-shutdown-when-down = off";

    private const string LeaseMajority = """
        akka.cluster.split-brain-resolver {
          active-strategy = lease-majority
          lease-majority.lease-implementation = quorum-lease
        }
        quorum-lease {
          lease-class = "ActorQuorum.AkkaHosting.QuorumLease, ActorQuorum.AkkaHosting"
          heartbeat-timeout = 2h
          heartbeat-interval = 1s
          lease-operation-timeout = 60s
        }
        """;

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_member_without_the_quorum_stops_before_its_key_can_expire()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using FormingSystem old = new(node), next = new(node);
        var key = await old.Connect().GetKeyAsync(node);

        old.Link.IsDown = true;
        old.Time.Advance(TimeToLive * 0.7);

        await old.System.WhenTerminated.InTime();
        CoordinatedShutdown.Get(old.System).ShutdownReason.ShouldBe(CoordinatedShutdown.ClusterDowningReason.Instance);
        await next.Connect().ShouldKeepWaitingAsync();
        await ExpireAsync(node, [key]);
        await ShouldFormOneClusterAsync(next);
    }

    [Fact]
    public async Task A_member_whose_shutdown_hangs_is_aborted_before_its_key_can_expire()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using var member = new FormingSystem(node, "akka.coordinated-shutdown.phases.service-stop.timeout = 1h");
        await member.Connect().GetKeyAsync(node);
        CoordinatedShutdown.Get(member.System)
            .AddTask(CoordinatedShutdown.PhaseServiceStop, "hangs", () => new TaskCompletionSource<Done>().Task);

        member.Link.IsDown = true;
        member.Time.Advance(TimeToLive * 0.95);

        await Should.NotThrowAsync(member.System.WhenTerminated.InTime());
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_member_that_wakes_from_a_long_pause_cannot_win_a_partition_and_stops()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using var paused = new FormingSystem(node, LeaseMajority);
        await paused.Connect().GetKeyAsync(node);
        (await GetResolverLease(paused).Acquire().InTime()).ShouldBeTrue();

        // No timer has fired yet, and the resolver's lock lives longer than the key, so only the clock can fence the member.
        paused.Time.Pause(TimeToLive);
        GetResolverLease(paused).CheckLease().ShouldBeFalse();
        (await GetResolverLease(paused).Acquire().InTime()).ShouldBeFalse();

        paused.Time.Advance(TimeSpan.Zero);
        await paused.System.WhenTerminated.InTime();
    }

    [Fact]
    public async Task The_lock_and_the_record_of_a_dead_cluster_do_not_block_the_new_resolver()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        var settings = $"{LeaseMajority}\nakka.remote.dot-netty.tcp.port = {FreePort.Tcp()}";
        await using var dead = new FormingSystem(node, settings);
        var key = await dead.Connect().GetKeyAsync(node);
        (await GetResolverLease(dead).Acquire().InTime()).ShouldBeTrue();
        var member = dead.Cluster.SelfUniqueAddress;
        await dead.DisposeAsync();
        await node.Store.PutAsync("shop-akka-sbr-removed", $"300 {member.Address.Host}:{member.Address.Port}#{member.Uid}");
        var locks = StoreRange.StartingWith("shop-akka-sbr/");
        var deadLock = (await node.Store.RangeAsync(locks)).Entries.ShouldHaveSingleItem();

        await ExpireAsync(node, [key]);
        await using var next = new FormingSystem(node, settings);
        await ShouldFormOneClusterAsync(next.Connect());
        var request = GetResolverLease(next).Acquire();
        await Eventually.ShouldBeAsync(
            async () => request.IsCompleted || (await node.Store.RangeAsync(locks)).Count == 2, "the new resolver waits for the lock");
        await ExpireAsync(node, [deadLock]);

        (await request.InTime()).ShouldBeTrue();
    }

    [Fact]
    public async Task A_member_whose_key_is_deleted_leaves_and_releases_its_lease()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using var member = new FormingSystem(node, KeepsRunning);

        await node.Store.DeleteAsync((await member.Connect().GetKeyAsync(node)).Key);

        await Eventually.ShouldBeAsync(async () => (await node.Leases.ListAsync()).Count == 0, "the lease is released");
        member.Cluster.IsTerminated.ShouldBeTrue();
        member.System.WhenTerminated.IsCompleted.ShouldBeFalse();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_process_stops_if_its_contact_ends_before_the_join_is_complete()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        const string StaysJoining = "akka.cluster { min-nr-of-members = 3, allow-weakly-up-members = off }";
        await using FormingSystem contact = new(node, StaysJoining), joiner = new(node, StaysJoining);
        var key = await contact.Connect().GetKeyAsync(node);
        await joiner.Connect().GetKeyAsync(node);
        joiner.Cluster.SelfMember.Status.ShouldBe(MemberStatus.Joining);

        await contact.DisposeAsync();
        await ExpireAsync(node, [key]);

        await joiner.System.WhenTerminated.InTime();
    }

    private static Lease GetResolverLease(FormingSystem system) => LeaseProvider.Get(system.System)
        .GetLease("shop-akka-sbr", "quorum-lease", $"shop@{system.Cluster.SelfAddress.Host}:{system.Cluster.SelfAddress.Port}");
}
