using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class HeldLeaseTests
{
    private readonly SimulatedCluster _cluster = new(nodes: 3, seed: 1);
    private readonly SimulatedProgram _holder;
    private readonly HeldLease _lease;
    private readonly CancellationToken _lost;

    public HeldLeaseTests()
    {
        _cluster.RunUntilLeader();
        _holder = _cluster.StartProgram("holder");
        _lease = _holder.Run(program => program.Leases.HoldAsync(TimeSpan.FromSeconds(10)));
        _holder.Run(program => program.Store.PutAsync("key", "", _lease.Id));
        _lost = _holder.Run(_ => Task.FromResult(_lease.Lost));
    }

    private bool HasKey => _cluster.Leader!.Content.ContainsKey("key");

    [Fact]
    public void A_lease_outlives_its_TTL_and_a_crash_of_the_leader()
    {
        _cluster.Crash(_cluster.RunUntilLeader());
        _cluster.RunFor(TimeSpan.FromMinutes(1));

        (HasKey, _lost.IsCancellationRequested).ShouldBe((true, false));
    }

    [Fact]
    public void A_disconnected_holder_is_told_before_its_keys_expire()
    {
        _cluster.Isolate(_holder);

        _cluster.RunUntil(() => _lost.IsCancellationRequested, "the lease is lost");

        HasKey.ShouldBeTrue();
        _cluster.Heal();

        // A keep-alive that the partition has delayed can restart the TTL once more.
        _cluster.RunUntil(() => !HasKey, "the lost lease expires", withinSeconds: 15);
    }

    [Fact]
    public void A_revoked_lease_is_lost_at_the_next_keep_alive()
    {
        _cluster.Run(program => program.Leases.RevokeAsync(_lease.Id));

        _cluster.RunUntil(() => _lost.IsCancellationRequested, "the lease is lost", withinSeconds: 2.1);
    }

    [Fact]
    public void Waiting_for_a_lease_can_be_cancelled_and_its_TTL_is_checked()
    {
        _cluster.Isolate(_holder);

        _holder.Run(
            async program =>
            {
                await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => program.Leases.HoldAsync(TimeSpan.FromSeconds(1)));
                await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => program.Leases.HoldAsync(TimeSpan.FromDays(2)));
                using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(1), program.Time);
                await Assert.ThrowsAnyAsync<OperationCanceledException>(() => program.Leases.HoldAsync(TimeSpan.FromHours(1), limit.Token));
            },
            withinSeconds: 2);
    }
}
