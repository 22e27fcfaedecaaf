using ActorQuorum.Locks;
using ActorQuorum.TestKit.Clients;
using ActorQuorum.TestKit.Cluster.Programs;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// A simulator workload in which three application processes compete for one lock through the production <see cref="QuorumLocks"/>, while
/// <see cref="LocksAreExclusive"/> checks mutual exclusion. Some processes run two competing tasks, which share a lease.
/// </summary>
internal sealed class LockWorkload(ProgramSet programs) : IWorkload
{
    /// <summary>
    /// The lock's name starts with the key prefix of the lease workload, so that the run's check that no key outlives its lease also covers
    /// the lock's keys.
    /// </summary>
    public const string LockName = SimulatedLeaseHolder.KeyPrefix + "turns";

    private const int ProgramCount = 3;
    private const int MinTtlSeconds = 2;
    private const int TtlChoices = 3;
    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(600);
    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan s_maxWorkStep = TimeSpan.FromMilliseconds(300);

    private readonly LocksAreExclusive _invariant = programs.Locks;
    private readonly List<ProgramProcess> _running = [];
    private bool _isStopping;

    public void Start()
    {
        for (var number = 1; number <= ProgramCount; number++) programs.Start($"lock client {number}", RunAsync);
        LockOperator.Start(programs, LockName);
    }

    public void Finish(double withinSeconds)
    {
        var counts = _invariant.GetCounts(LockName);
        var taken = counts.Taken;
        programs.Cluster.RunUntil(() => counts.Taken > taken, "the lock has a new holder", withinSeconds);
        _isStopping = true;
        programs.Cluster.RunUntil(
            () => _running.TrueForAll(program => program.Process.IsStopped),
            "every lock is released, or its holder has learned of its loss", withinSeconds);
    }

    private async Task RunAsync(ProgramProcess program, ProgramClient client)
    {
        _running.Add(program);
        var timeToLive = TimeSpan.FromSeconds(MinTtlSeconds + programs.Random.Below(TtlChoices));
        var options = new QuorumLockOptions { TimeToLive = timeToLive, Holder = program.Name, Time = program.Time };
        await using (var locks = new QuorumLocks(client.Store, options))
        {
            var second = programs.Random.OneIn(3) ? CompeteAsync(program, client, locks) : Task.CompletedTask;
            await Task.WhenAll(CompeteAsync(program, client, locks), second);
        }

        _running.Remove(program);
    }

    private async Task CompeteAsync(ProgramProcess program, ProgramClient client, QuorumLocks locks)
    {
        while (!_isStopping)
        {
            await program.DelayAsync(s_maxPause);
            await using var held = await TryAcquireAsync(program, locks);
            if (held is not null) await WorkAsync(program, held, locks.TimeToLive, programs.MaybeInjectHolderFault(program, client));
        }
    }

    private async Task<QuorumLock?> TryAcquireAsync(ProgramProcess program, QuorumLocks locks)
    {
        var wait = programs.Random.Below(s_maxWait);
        using var timeout = new CancellationTokenSource(wait, program.Time);
        try
        {
            return programs.Random.OneIn(4)
                ? await locks.AcquireAsync(LockName, timeout.Token)
                : await locks.TryAcquireAsync(LockName, wait);
        }
        catch (Exception error) when (error is QuorumException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>
    /// Works while holding the lock, until the lock is lost or for a random time that lasts at least until <paramref name="atLeastUntil"/>.
    /// If the simulated operator has deleted the lock's key, the work continues until the lock reports the loss.
    /// </summary>
    private async Task WorkAsync(ProgramProcess program, QuorumLock held, TimeSpan timeToLive, TimeSpan atLeastUntil)
    {
        var holder = new LockTenure(LockName, program, held);
        void Check()
        {
            if (!held.IsHeld) return;
            _invariant.RecordWork(holder);

            // A client that trusts its lease for too long overlaps with the next holder only if an outage comes at exactly the wrong
            // moment. This code therefore also checks directly that the client's deadline (LostAt) is not later than the lease's earliest
            // possible expiry.
            var timeLeft = program.Time.GetElapsedTime(program.Time.GetTimestamp(), held.LostAt);
            if (programs.Cluster.Invariants.Leases.CanExpireWithin(held.LeaseId, timeToLive, timeLeft))
                throw new GuaranteeViolationException("AtMostOneHolder", $"{holder} relies on its lease for longer than it must last");
        }

        program.Run(() => _invariant.Begin(holder));
        program.Stepped += Check;
        do
        {
            await program.DelayAsync(s_maxWorkStep);
        }
        while (held.IsHeld && (programs.Cluster.Now < atLeastUntil || _invariant.IsDeleted(holder) || !programs.Random.OneIn(3)));

        program.Stepped -= Check;
        _invariant.End(holder, isLost: !held.IsHeld);
    }
}
