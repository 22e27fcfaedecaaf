using System.Collections.Immutable;
using ActorQuorum.StateMachine.Leases;

namespace ActorQuorum.Tests.StateMachine;

[Trait("Kind", "gate")]
public sealed class LeaseClockTests
{
    private readonly LeaseClock _clock = new();

    [Fact]
    public void A_lease_expires_once_after_its_time_to_live()
    {
        Grant(7, 5, at: 10);
        Expired(at: 14.9).ShouldBeEmpty();
        Expired(at: 15).ShouldBe([7]);
        Expired(at: 100).ShouldBeEmpty("the expiry was already proposed");
        _clock.Renew(7, Seconds(100), out _).ShouldBe(LeaseState.Expiring);
        _clock.CancelExpiry([7]);
        _clock.Renew(7, Seconds(100), out var ttl).ShouldBe(LeaseState.Alive);
        ttl.ShouldBe(5);
        Expired(at: 104).ShouldBeEmpty();
        Expired(at: 105).ShouldBe([7]);
    }

    [Fact]
    public void Keep_alives_postpone_expiry()
    {
        Grant(7, 5, at: 0);
        for (var at = 0; at < 100; at += 4) _clock.Renew(7, Seconds(at), out _).ShouldBe(LeaseState.Alive);
        Expired(at: 100).ShouldBeEmpty();
        _clock.Find(7, Seconds(100), out _, out var remaining);
        remaining.ShouldBe(Seconds(1));
        Expired(at: 101).ShouldBe([7]);
    }

    [Fact]
    public void A_new_leader_restarts_every_lease_timer()
    {
        Grant(7, 5, at: 0);
        Expired(at: 5).ShouldBe([7]);
        _clock.Restart(Seconds(6));
        _clock.Renew(7, Seconds(6), out _).ShouldBe(LeaseState.Alive);
        Expired(at: 10.9).ShouldBeEmpty();
        Expired(at: 11).ShouldBe([7]);
    }

    [Fact]
    public void A_removed_lease_never_expires_even_if_its_id_is_granted_again()
    {
        Grant(7, 5, at: 0);
        _clock.Apply(new(false, [new(LeaseChangeKind.Removed, 7, 5), new(LeaseChangeKind.Granted, 7, 20)]), Seconds(1));
        Expired(at: 20).ShouldBeEmpty();
        Expired(at: 21).ShouldBe([7]);
        _clock.Apply(new(true, []), Seconds(21));
        _clock.Renew(7, Seconds(21), out _).ShouldBe(LeaseState.Unknown);
    }

    [Fact]
    public void Expired_leases_are_returned_in_batches_oldest_first()
    {
        for (var id = 1; id <= 25; id++) Grant(id, 50 - id, at: 0);
        _clock.TakeExpired(Seconds(60), limit: 10).ShouldBe([25, 24, 23, 22, 21, 20, 19, 18, 17, 16]);
        _clock.TakeExpired(Seconds(60), limit: 10).Length.ShouldBe(10);
        _clock.TakeExpired(Seconds(60), limit: 10).Length.ShouldBe(5);
    }

    [Fact]
    public void Many_renewed_leases_are_checked_in_several_calls()
    {
        for (var id = 1; id <= 10_000; id++) Grant(id, 5, at: 0);
        Grant(10_001, 6, at: 0);
        for (var id = 1; id <= 10_000; id++) _clock.Renew(id, Seconds(4), out _);
        Expired(at: 7).ShouldBeEmpty("the renewed leases are ahead of the expired lease in the queue");
        Enumerable.Range(0, 10).SelectMany(_ => Expired(at: 7)).ToArray().ShouldBe([10_001]);
    }

    [Fact]
    public void Leases_that_are_granted_and_revoked_leave_nothing_behind()
    {
        Grant(1, 5, at: 0);
        for (var id = 2; id < 100_000; id++)
            _clock.Apply(
                new(false, [new(LeaseChangeKind.Granted, id, 1_000_000), new(LeaseChangeKind.Removed, id, 1_000_000)]), Seconds(0));
        _clock.QueueLength.ShouldBeLessThan(2000);
        Expired(at: 5).ShouldBe([1]);
    }

    private void Grant(long id, long ttl, double at) => _clock.Apply(new(false, [new(LeaseChangeKind.Granted, id, ttl)]), Seconds(at));

    private ImmutableArray<long> Expired(double at) => _clock.TakeExpired(Seconds(at), limit: 100);

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);
}
