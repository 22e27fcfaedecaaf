using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Locks;
using ActorQuorum.Tests.Models;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Lease renewals fail several times in a row. They must be retried quickly, and may bypass the thread pool only while it is blocked, and
/// only for a limited time.
/// </summary>
internal sealed class RenewalRetries(SimulatedCluster cluster, SimulatedProgram holder)
{
    private static readonly TimeSpan s_ttl = TimeSpan.FromSeconds(9);

    private readonly List<(double At, bool AvoidsPool, bool IsAnswered)> _renewals = [];
    private int _failuresLeft = cluster.Random.Next(7);
    private int _keyChecks;

    [PropertyTest("renewal-retries", seeds: 2)]
    public static void Renewals_are_retried_quickly_and_bypass_only_a_blocked_thread_pool(ulong seed)
    {
        var cluster = new SimulatedCluster(1, seed);
        cluster.Crash(cluster.Nodes[0]);
        var holder = cluster.StartProgram("holder");
        for (var round = 0; round < 30; round++)
        {
            var test = new RenewalRetries(cluster, holder);
            cluster.Random.Pick<Action>(test.Hold, test.Hold, test.Hold, test.AnswerLate, test.LoseGrant)();
        }
    }

    private void Hold()
    {
        var isBlocked = !cluster.Random.OneIn(3);
        var hasKey = cluster.Random.OneIn(2);
        var maxStall = cluster.Random.Pick(0, 5, 60, 60);
        var store = new QuorumStore(new FakeLeaseGateway(Answer));
        var lease = holder.Run(program => RenewedLease.GrantAsync(store.Leases, s_ttl, program.Time, TimeSpan.FromSeconds(maxStall)));
        var keys = new HeldKeyMonitor(store, lease);
        if (hasKey) holder.Run(async _ => keys.Add(ByteString.CopyFromUtf8("key"), () => { }));
        if (isBlocked) cluster.BlockPool(holder, TimeSpan.FromSeconds(20.1));
        cluster.RunFor(TimeSpan.FromSeconds(20));

        Check.Equal(isBlocked && maxStall < 60, lease.Lost.IsCancellationRequested);
        Check.Equal(isBlocked && maxStall == 5, lease.Reason.Contains("thread pool", StringComparison.Ordinal));
        Assert.All(_renewals, renewal => Check.Equal(isBlocked, renewal.AvoidsPool));
        Check.Equal(hasKey ? _renewals.Count(renewal => renewal.IsAnswered) : 0, _keyChecks);
        foreach (var (before, next, after) in _renewals.Zip(_renewals.Skip(1), _renewals.Skip(2)).Where(three => three.First.IsAnswered))
        {
            Check.InRange(next.At - before.At, 1.9, 2.6);
            if (!next.IsAnswered) Check.InRange(after.At - next.At, 0.005, 0.05);
        }

        holder.Run(async _ => await lease.DisposeAsync());
    }

    /// <summary>Like the cluster, the holder must count the TTL from the request, however late the last response arrives.</summary>
    private void AnswerLate()
    {
        _failuresLeft = 0;
        var delay = TimeSpan.FromMilliseconds(cluster.Random.Next(1000, 2000));
        var time = holder.Run(async program => Scheduler.GetUrgent(program.Time)!);
        var leases = new QuorumLeases(new FakeLeaseGateway((kind, isUrgent) => Answer(kind, isUrgent) && (!isUrgent || _renewals is [_]))
        {
            Deliver = deliver => time.CreateTimer(_ => deliver(), null, delay, Timeout.InfiniteTimeSpan),
        });
        var lease = holder.Run(program => RenewedLease.GrantAsync(leases, s_ttl, program.Time, TimeSpan.FromMinutes(1)));
        cluster.BlockPool(holder, TimeSpan.FromSeconds(15));
        cluster.RunUntil(() => lease.Lost.IsCancellationRequested, "the lease is lost", withinSeconds: 15);
        Check.InRange(cluster.Now.TotalSeconds - _renewals[0].At, s_ttl.TotalSeconds - 1, s_ttl.TotalSeconds);
        holder.Run(async _ => await lease.DisposeAsync());
    }

    /// <summary>A grant that takes too long names the outage, if one is known.</summary>
    private void LoseGrant()
    {
        var outage = cluster.Random.OneIn(2) ? new QuorumException(QuorumError.NoLeader, "no leader") : null;
        var leases = new QuorumLeases(new FakeLeaseGateway((_, _) => throw new OperationCanceledException()) { Outage = outage });
        var grant = holder.Run(program => Task.WhenAny(RenewedLease.GrantAsync(leases, s_ttl, program.Time)));
        Check.Equal(outage?.Cause ?? FailureCause.Other, Assert.IsType<QuorumException>(grant.Exception?.InnerException).Cause);
    }

    private bool Answer(CommandKind kind, bool avoidsPool)
    {
        if (kind is CommandKind.LeaseKeys or CommandKind.LeaseTimeToLive) _keyChecks++;
        if (kind != CommandKind.LeaseKeepAlive) return kind is CommandKind.LeaseGrant or CommandKind.LeaseRevoke;

        var isAnswered = _failuresLeft == 0;
        _failuresLeft = isAnswered ? cluster.Random.Next(7) : _failuresLeft - 1;
        _renewals.Add((cluster.Now.TotalSeconds, avoidsPool, isAnswered));
        return isAnswered;
    }
}
