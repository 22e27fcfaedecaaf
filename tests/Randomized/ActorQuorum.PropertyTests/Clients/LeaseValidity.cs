using ActorQuorum.Commands;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Locks;
using ActorQuorum.Tests.Models;
using Google.Protobuf;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Renewals are slow or fail, and the holder's process is paused. The holder may rely on its lease for nine tenths of the TTL after it sent
/// the last acknowledged renewal, and is warned after two thirds.
/// </summary>
internal sealed class LeaseValidity(Random random, QuorumStore store)
{
    private readonly HookedGateway _gateway = new(store.Gateway);
    private readonly PausedClock _clock = new();
    private readonly TimeSpan _ttl = TimeSpan.FromSeconds(random.Pick(3, 4, 9));
    private long _sentAt;
    private long _acknowledgedAt;
    private int _renewals;
    private bool _wasAtRisk;
    private bool _isLost;
    private bool _wasOnEdge;

    private double UsedShare => _clock.GetElapsedTime(_acknowledgedAt) / _ttl;

    [PropertyTest("lease-validity", seeds: 4)]
    public static void A_holder_never_trusts_its_lease_beyond_the_last_acknowledged_renewal(ulong seed) => Simulate(seed, async program =>
    {
        for (var round = 0; round < 20; round++)
        {
            var test = new LeaseValidity(program.Random, program.Store);
            await program.Random.Pick<Func<Task>>(
                test.HoldAsync, test.HoldAsync, test.HoldAsync, test.GrantAsync, test.KeepKeyAsync)();
        }
    });

    private void Observe()
    {
        _wasAtRisk |= UsedShare >= 2.0 / 3;
        _isLost |= UsedShare >= 0.9;

        // Timers have whole milliseconds, so an event at a deadline can fall on either side.
        _wasOnEdge |= Math.Abs(UsedShare - (2.0 / 3)) < 0.001 || Math.Abs(UsedShare - 0.9) < 0.001;
    }

    private async Task HoldAsync()
    {
        using var replaced = new CancellationTokenSource();
        _gateway.Epoch = new(Task.CompletedTask, replaced.Token);
        _acknowledgedAt = _clock.GetTimestamp();
        await using var session = await LockSession.StartAsync(new(_gateway), new() { TimeToLive = _ttl, Time = _clock });
        var taker = new LockAcquirer(new(_gateway), new(new(_gateway)), new() { Time = _clock }, () => Task.FromResult(session));
        var name = $"{session.Lease.Id}";
        var held = (await taker.AcquireAsync(name, ByteString.CopyFromUtf8(name), LockSharing.Exclusive, TimeSpan.Zero, default))!;
        var extensions = 0;
        session.Lease.Extended += () => extensions++;
        var isRough = !random.OneIn(4);
        InterceptRenewals(isRough);
        for (var step = 0; step < 40 && !_isLost; step++)
        {
            await PassAsync(0.4 * random.NextDouble());
            var isAnswerOnItsWay = extensions < _renewals;
            if (isAnswerOnItsWay) await PassAsync(0.005);
            if (isRough && random.OneIn(10)) _clock.Skip(_ttl * 0.6 * random.NextDouble());
            Observe();
            if (_wasOnEdge) return;
            if (!isRough) Check.InRange(_clock.GetElapsedTime(_acknowledgedAt).TotalSeconds, 0, Math.Min(2, _ttl.TotalSeconds / 3) + 0.1);
            if (random.OneIn(2)) Compare(session, held);
        }

        if (!_isLost) replaced.Cancel();
        if (random.OneIn(2)) Check.That(!held.IsHeld, UsedShare);
        Check.That(!(await held.ReleaseAsync()), UsedShare);
        Check.That(!session.TryAdd(ByteString.Empty), UsedShare);
        Check.Equal(_renewals, extensions);
        var sentAt = _sentAt;
        await PassAsync(2.1);
        await session.DisposeAsync();
        Check.Equal(_sentAt, sentAt, "a lost lease was renewed or revoked");
    }

    private void InterceptRenewals(bool isRough)
    {
        _gateway.BeforeAsync = async (kind, _) =>
        {
            if (kind is CommandKind.LeaseKeepAlive or CommandKind.LeaseRevoke) _sentAt = _clock.GetTimestamp();
        };
        _gateway.AfterAsync = async (kind, stop) =>
        {
            if (kind != CommandKind.LeaseKeepAlive) return;
            if (isRough && random.OneIn(2)) await PassAsync(0.4 * _ttl.TotalSeconds * random.NextDouble(), stop);
            if (isRough && random.OneIn(3)) throw new QuorumException(QuorumError.TimedOut, "no answer");
            if (isRough && random.OneIn(8)) _clock.Skip(_ttl * 0.6 * random.NextDouble());
            Observe();
            if (_isLost) return;
            _acknowledgedAt = _sentAt;
            _renewals++;
        };
    }

    private void Compare(LockSession session, QuorumLock held)
    {
        var lease = session.Lease;
        Check.Equal((!_isLost, !_isLost, _wasAtRisk), (held.IsHeld, session.IsOpen, lease.WasAtRisk));
        if (_isLost) Check.Equal(default, lease.Deadlines);
        else Assert.Equal(0.9, _clock.GetElapsedTime(_acknowledgedAt, lease.Deadlines.Lost) / _ttl, precision: 3);
        if (!random.OneIn(3)) return;
        var warning = lease.AtRisk;
        lease.ResetRisk();
        Check.That(_wasAtRisk || warning == lease.AtRisk, "a token that is in use was replaced", UsedShare);
        _wasAtRisk = UsedShare >= 2.0 / 3;
    }

    /// <summary>A grant that comes too late is an error. If the cluster is replaced, the next one grants it once it has settled.</summary>
    private async Task GrantAsync()
    {
        using var replaced = new CancellationTokenSource();
        _gateway.Epoch = new(Task.CompletedTask, replaced.Token);
        var isReplaced = random.OneIn(2);
        _gateway.AfterAsync = async (_, stop) =>
        {
            _gateway.AfterAsync = null;
            if (isReplaced)
            {
                replaced.Cancel();
                _gateway.Epoch = new(PassAsync(1, CancellationToken.None), CancellationToken.None);
            }
            else if (random.OneIn(2))
            {
                _clock.Skip(_ttl);
            }
            else
            {
                await PassAsync(_ttl.TotalSeconds, stop);
            }
        };
        var grant = RenewedLease.GrantAsync(new(_gateway), _ttl, _clock);
        Check.Equal(isReplaced ? null : QuorumError.TimedOut, await WaitForErrorAsync(grant));
        if (!isReplaced) return;
        await using var lease = await grant;
        Check.That(lease.IsValid);
        Check.That(_gateway.Epoch.Settled.IsCompleted);
    }

    /// <summary>A leased key reports each change once. It is stored again, or removed, only after its work has ended.</summary>
    private async Task KeepKeyAsync()
    {
        using var stop = new CancellationTokenSource();
        var failures = random.Next(4);
        List<string> reports = [];
        List<string> expected = failures > 0 ? ["failed", "stored"] : ["stored"];
        _gateway.BeforeAsync = (_, _) => failures-- > 0 ? throw new QuorumException(QuorumError.NoLeader, "no leader") : Task.CompletedTask;
        var keeping = new LeasedKey(new(_gateway), "key", "", _ttl, _clock)
        {
            Stored = () => reports.Add("stored"), Lost = () => reports.Add("lost"), Failed = _ => reports.Add("failed"),
            WorkAsync = WorkAsync,
        }.KeepAsync(stop.Token);
        Check.Equal(1, _gateway.Requests, "the attempts have no pauses");
        await PassAsync(1);
        for (var losses = random.Next(3); losses > 0; losses--)
        {
            Check.That(await store.DeleteAsync("key"));
            expected.AddRange(["aborted", "lost", "stored"]);
            await PassAsync(1.5);
        }

        stop.Cancel();
        await keeping;
        Check.Equal([.. expected, "finished"], reports);

        async Task WorkAsync(long lease, CancellationToken lost)
        {
            await Task.WhenAny(PassAsync(3600, lost), PassAsync(3600, stop.Token));
            await PassAsync(0.2, CancellationToken.None);
            reports.Add(lost.IsCancellationRequested ? "aborted" : "finished");
        }
    }

    /// <summary>After a pause, the time has passed but the timers have not fired yet.</summary>
    private sealed class PausedClock : TimeProvider
    {
        private readonly TimeProvider _inner = Scheduler.Time;
        private long _skipped;

        public override long TimestampFrequency => _inner.TimestampFrequency;

        public void Skip(TimeSpan time) => _skipped += (long)(time.TotalSeconds * TimestampFrequency);

        public override long GetTimestamp() => _inner.GetTimestamp() + _skipped;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            _inner.CreateTimer(callback, state, dueTime, period);
    }
}
