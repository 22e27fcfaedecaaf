using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Locks;

/// <summary>Leases and locks that run out, in virtual time.</summary>
public sealed class LockExpiryTests
{
    private readonly SimulatedCluster _cluster = new(nodes: 3, seed: 7);

    [Fact]
    public void A_holder_without_a_quorum_loses_its_lock_before_another_can_acquire_it()
    {
        var leader = _cluster.RunUntilLeader().Name;
        var ann = _cluster.StartProgram("ann");
        var bob = _cluster.StartProgram("bob");
        var held = ann.Run(program => program.Locks.AcquireAsync("a"));

        _cluster.Partition([leader, "ann"], [.. _cluster.Voters.Except([leader]), "bob"]);
        held.IsHeld.ShouldBeTrue();
        var next = bob.Run(program => program.Locks.AcquireAsync("a"));

        (held.IsHeld, held.Lost.IsCancellationRequested).ShouldBe((false, true));
        next.FencingToken.ShouldBeGreaterThan(held.FencingToken);
        ann.Run(_ => held.ReleaseAsync()).ShouldBeFalse();
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_lease_that_is_not_renewed_expires_with_its_keys()
    {
        _cluster.RunUntilLeader();
        _cluster.Run(async program =>
            await program.Store.PutAsync("a", "1", lease: await program.Store.Leases.GrantAsync(TimeSpan.FromSeconds(4))));

        _cluster.RunFor(TimeSpan.FromSeconds(3));
        _cluster.Run(program => program.Store.GetAsync("a")).ShouldNotBeNull();

        _cluster.RunFor(TimeSpan.FromSeconds(2));
        _cluster.Run(program => program.Store.GetAsync("a")).ShouldBeNull();
        _cluster.Run(program => program.Store.Leases.ListAsync()).ShouldBeEmpty();
    }
}
