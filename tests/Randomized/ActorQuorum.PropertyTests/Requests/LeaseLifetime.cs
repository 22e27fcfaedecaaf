using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Tests.Actors.Routing;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Requests;

/// <summary>
/// A lease must last as long as its holder was told and then expire, even when the log lags or rejects entries and the leader changes.
/// </summary>
internal sealed class LeaseLifetime(Random random)
{
    private const int TicksPerSecond = 10;
    private const int LongestTtlSeconds = 10;

    private readonly RouterFixture _fixture = new(FeatureLevel.Current);
    private readonly Queue<(Propose Entry, TimeSpan At)> _log = [];
    private readonly Queue<long> _reads = [];
    private readonly Dictionary<long, (long TtlSeconds, TimeSpan Until)> _promised = [];
    private readonly Dictionary<long, long> _revokeIndexes = [];
    private readonly List<Call> _calls = [];
    private long _term;
    private bool _isRough;

    private long LastIndex => _fixture.Applied + _log.Count;

    private bool MayRecord => _fixture.HasRoom;

    [PropertyTest("lease-lifetime", seeds: 24)]
    public static void A_lease_lasts_as_long_as_promised_and_then_expires(ulong seed)
    {
        var test = new LeaseLifetime(new((int)seed));
        for (var round = 0; round < 8; round++)
        {
            test.UseLeases();
            test.AbandonLeases();
        }

        if (test.MayRecord) test.ChangeLeaderOfIdleLease();
    }

    private void UseLeases()
    {
        _isRough = true;
        var (lag, pause, tenure) = (random.Pick(1, 4, 12), random.Pick(1, 3, 8), random.Pick(20, 60, 1000));
        for (var tick = random.Next(400); tick > 0; tick--)
        {
            if (random.OneIn(_fixture.IsLeading ? tenure : 5)) Elect(random.OneIn(2) ? MemberId.None : _fixture.Node.View.Self);
            if (random.OneIn(50)) _fixture.HasRoom = !random.OneIn(4);
            if (random.OneIn(pause)) Submit(random.Next(1, 9));
            if (random.OneIn(150)) GrantAndRevokeMany();
            Tick(lag);
        }
    }

    private void AbandonLeases()
    {
        _isRough = false;
        if (!_fixture.IsLeading) Elect(_fixture.Node.View.Self);
        Wait(seconds: 1);
        Assert.DoesNotContain(_calls, call => call.Outcome is null or QuorumError or Call.Read);
        _calls.Clear();

        // On a full disk no remaining time is recorded, so each new leader extends a lease (docs/reference/key-value-store.md, "Leases").
        var changesLeaders = MayRecord && random.OneIn(2);
        for (var tick = 1; tick <= (changesLeaders ? 2 : 1) * LongestTtlSeconds * TicksPerSecond; tick++)
        {
            if (changesLeaders && tick % 25 == 0) Elect(_fixture.Node.View.Self);
            Tick();
        }

        _promised.ShouldBeEmpty();
        var idleIndex = LastIndex;
        Wait(seconds: 2);
        Check.Equal((idleIndex, 0), (LastIndex, _fixture.Pending.Count));
    }

    /// <summary>Regular renewals write nothing. Once they end, a new leader adds at most a quarter of the old one's tenure.</summary>
    private void ChangeLeaderOfIdleLease()
    {
        const int TtlSeconds = 40;
        Elect(_fixture.Node.View.Self);
        var (renewals, idleSeconds) = (random.Next(6), random.Next(32, TtlSeconds));
        _fixture.Router.Accept(new Call(RequestKind.Command, LeaseRequests.Grant(1, TtlSeconds)).Request);
        Tick();
        var grantIndex = LastIndex;
        for (var count = 0; count < renewals; count++)
        {
            _fixture.Router.Accept(new Call(RequestKind.Lease, LeaseRequests.KeepAlive(1)).Request);
            Promise(1, TtlSeconds);
            Wait(seconds: 1);
            Check.Equal(grantIndex, LastIndex);
        }

        Wait(idleSeconds);
        Check.InRange(LastIndex - grantIndex, 1, idleSeconds);
        Elect(_fixture.Node.View.Self);
        Wait(TtlSeconds - idleSeconds + ((renewals + idleSeconds) / 4) + 1);
        _promised.ShouldBeEmpty();
    }

    private void Wait(int seconds)
    {
        for (var tick = 0; tick < seconds * TicksPerSecond; tick++) Tick();
    }

    private void Elect(MemberId leader)
    {
        _fixture.Elect(leader, ++_term, LastIndex);
        while (_reads.TryDequeue(out var id)) _fixture.Refuse(id);
        Collect();
    }

    private void Submit(long id)
    {
        var (committed, revoked) = (LastIndex, _revokeIndexes.GetValueOrDefault(id));
        Call call = random.Next(12) switch
        {
            < 4 => new(RequestKind.Command, LeaseRequests.Grant(id, random.Pick(2, 5, LongestTtlSeconds))),
            4 => new(RequestKind.Command, LeaseRequests.Revoke(id)),
            5 or 6 => new(RequestKind.Lease, LeaseRequests.TimeToLive(id)) { CheckResult = result => CheckLease(result, renews: false) },
            7 => new(RequestKind.Lease, random.OneIn(2) ? LeaseRequests.Revoke(id) : LeaseRequests.KeepAlive(id)[..^1])
            {
                CheckResult = result => Check.Equal(Rejection.UnknownCommand.Error, result.Error),
            },
            _ => new(RequestKind.Lease, LeaseRequests.KeepAlive(id)) { CheckResult = result => CheckLease(result, renews: true) },
        };
        _calls.Add(call);
        _fixture.Router.Accept(call.Request);
        Collect();

        void CheckLease(CommandResult result, bool renews)
        {
            Check.That(_fixture.IsLeading, _fixture.Leader);
            Check.AtLeast(_fixture.Applied, (renews && result.IsSuccess ? revoked : committed), "the answer ignores a committed entry");
            Check.Equal(_promised.TryGetValue(id, out var lease) ? null : Rejection.NoSuchLease.Error, result.Error);
            if (!result.IsSuccess) return;
            var (left, granted) = LeaseResponses.Read(result.Payload);
            Check.Equal(lease.TtlSeconds, renews ? left : granted);
            Check.InRange(left, Math.Max(0, (long)(lease.Until - _fixture.Now).TotalSeconds), lease.TtlSeconds);
            if (renews) Promise(id, left);
        }
    }

    private void Promise(long id, long ttlSeconds) => _promised[id] = (ttlSeconds, _fixture.Now + TimeSpan.FromSeconds(ttlSeconds));

    private void GrantAndRevokeMany()
    {
        foreach (var kind in (LeaseChangeKind[])[LeaseChangeKind.Granted, LeaseChangeKind.Removed])
            Announce(new(false, [.. Enumerable.Range(100, 1100).Select(id => new LeaseChange(kind, id, 2))]));
    }

    private void Announce(LeaseChanges? changes) => _fixture.Leases.Handle(new StateApplied(changes, []));

    private void Tick(int lag = 1)
    {
        _fixture.Tick(TimeSpan.FromSeconds(1) / TicksPerSecond);
        Collect();
        if (!_isRough || random.OneIn(2))
            while (_reads.TryDequeue(out var id))
                _fixture.Confirm(id, LastIndex);
        if (random.OneIn(lag))
            while (_log.Count > 0 && !(_isRough && random.OneIn(6)))
                ApplyNext();
        Collect();
    }

    private void Collect()
    {
        foreach (var (_, message) in _fixture.Flush())
        {
            Check.That(_fixture.IsLeading, _fixture.Leader);
            if (message is Read read) _reads.Enqueue(read.RequestId);
            if (message is not Propose propose) continue;
            if (_isRough && random.OneIn(5)) _fixture.Refuse(propose.RequestId);
            else Append(propose);
        }
    }

    private void Append(Propose propose)
    {
        _log.Enqueue((propose, _fixture.Now));
        Check.That(Command.TryDecode(propose.Payload, out var kind, out var body));
        Check.That(!body.IsEmpty, "an entry has no purpose", kind);
        if (kind == CommandKind.LeaseRevoke && LeaseFields.Read(body, out var fields) is null) _revokeIndexes[fields.Id] = LastIndex;
        if (kind != CommandKind.LeaseTimes) return;
        Check.That(LeaseRequests.TryReadTimes(body, out var times));
        foreach (var time in times.Where(time => time.RemainingMilliseconds > 0))
            Check.That(MayRecord && _promised[time.Id].TtlSeconds >= 5, "a time was recorded that must not be", (MayRecord, time));
    }

    private void ApplyNext()
    {
        var (entry, proposedAt) = _log.Dequeue();
        var (store, command) = (_fixture.Node.Store, entry.Payload);
        var isExpiry = Command.TryDecode(command, out var kind, out var body) && kind == CommandKind.LeasesExpired;
        if (isExpiry && _isRough && random.OneIn(5) && LeaseRequests.TryReadExpired(body, out var ids))
        {
            // The store does this if the leases have too many keys for one command.
            Announce(new(false, [new(LeaseChangeKind.Postponed, ids[^1], 0)]));
            command = LeaseRequests.Expire([.. ids.SkipLast(1)]);
        }

        var result = store.Apply(_fixture.Applied + 1, command);
        _fixture.Publish(_fixture.Applied + 1);
        var changes = store.Leases.TakeChanges();
        foreach (var change in changes?.Changes ?? [])
        {
            if (change.Kind == LeaseChangeKind.Granted) Promise(change.Id, change.TtlSeconds);
            if (change.Kind == LeaseChangeKind.Removed && _promised.Remove(change.Id, out var lease) && isExpiry)
                Check.AtLeast(proposedAt, lease.Until, $"the lease {change.Id} expired at {proposedAt}, but was promised as {lease}");
        }

        if (!_fixture.IsLeading && random.OneIn(2)) store.Leases.OnStateReplaced();
        Announce(store.Leases.TakeChanges() ?? changes);
        _fixture.End(new(entry.RequestId, WaitOutcome.Applied, _fixture.Applied, result));
    }
}
