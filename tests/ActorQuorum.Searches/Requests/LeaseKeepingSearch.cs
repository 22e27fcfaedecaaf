using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Requests;

/// <summary>A lease lasts as long as its holder was told, and then ends, although the log lags or refuses and leaders change.</summary>
internal sealed class LeaseKeepingSearch(Random random)
{
    private const int TicksPerSecond = 10;
    private const int LongestTtlSeconds = 10;

    private readonly RouterRig _rig = new(random.Pick(FeatureLevel.Initial, FeatureLevel.LeaseTimes, FeatureLevel.Current));
    private readonly Queue<(Propose Entry, TimeSpan At)> _log = [];
    private readonly Queue<long> _reads = [];
    private readonly Dictionary<long, (long TtlSeconds, TimeSpan Until)> _promised = [];
    private readonly Dictionary<long, long> _revokeIndexes = [];
    private readonly List<Call> _calls = [];
    private long _term;
    private bool _isRough;

    private long LastIndex => _rig.Applied + _log.Count;

    private bool MayRecord => _rig.HasRoom && _rig.Node.Store.Level >= FeatureLevel.LeaseTimes;

    [SearchKind("leasekeeping", seeds: 24)]
    public static void Run(ulong seed)
    {
        var search = new LeaseKeepingSearch(new((int)seed));
        for (var round = 0; round < 8; round++)
        {
            search.UseLeases();
            search.AbandonLeases();
        }

        if (search.MayRecord) search.ChangeLeaderOfIdleLease();
    }

    private void UseLeases()
    {
        _isRough = true;
        var (lag, pause, tenure) = (random.Pick(1, 4, 12), random.Pick(1, 3, 8), random.Pick(20, 60, 1000));
        for (var tick = random.Next(400); tick > 0; tick--)
        {
            if (random.OneIn(_rig.IsLeading ? tenure : 5)) Elect(random.OneIn(2) ? MemberId.None : _rig.Node.Self);
            if (random.OneIn(50)) _rig.HasRoom = !random.OneIn(4);
            if (random.OneIn(pause)) Submit(random.Next(1, 9));
            if (random.OneIn(150)) GrantAndRevokeMany();
            Tick(lag);
        }
    }

    private void AbandonLeases()
    {
        _isRough = false;
        if (!_rig.IsLeading) Elect(_rig.Node.Self);
        Wait(seconds: 1);
        Assert.DoesNotContain(_calls, call => call.Outcome is null or QuorumError or Call.Read);
        _calls.Clear();

        var changesLeaders = MayRecord && random.OneIn(2);
        for (var tick = 1; tick <= (changesLeaders ? 2 : 1) * LongestTtlSeconds * TicksPerSecond; tick++)
        {
            if (changesLeaders && tick % 25 == 0) Elect(_rig.Node.Self);
            Tick();
        }

        Assert.Empty(_promised);
        var idleIndex = LastIndex;
        Wait(seconds: 2);
        Assert.Equal((idleIndex, 0), (LastIndex, _rig.Pending.Count));
    }

    /// <summary>Regular renewals write nothing. Once they end, a new leader adds at most a quarter of the old one's tenure.</summary>
    private void ChangeLeaderOfIdleLease()
    {
        const int TtlSeconds = 40;
        Elect(_rig.Node.Self);
        var (renewals, idleSeconds) = (random.Next(6), random.Next(32, TtlSeconds));
        _rig.Router.Accept(new Call(RequestKind.Command, LeaseRequests.Grant(1, TtlSeconds)).Request);
        Tick();
        var grantIndex = LastIndex;
        for (var count = 0; count < renewals; count++)
        {
            _rig.Router.Accept(new Call(RequestKind.Lease, LeaseRequests.KeepAlive(1)).Request);
            Promise(1, TtlSeconds);
            Wait(seconds: 1);
            Assert.Equal(grantIndex, LastIndex);
        }

        Wait(idleSeconds);
        Assert.InRange(LastIndex - grantIndex, 1, idleSeconds);
        Elect(_rig.Node.Self);
        Wait(TtlSeconds - idleSeconds + ((renewals + idleSeconds) / 4) + 1);
        Assert.Empty(_promised);
    }

    private void Wait(int seconds)
    {
        for (var tick = 0; tick < seconds * TicksPerSecond; tick++) Tick();
    }

    private void Elect(MemberId leader)
    {
        _rig.Elect(leader, ++_term, LastIndex);
        while (_reads.TryDequeue(out var id)) _rig.Refuse(id);
        Collect();
    }

    private void Submit(long id)
    {
        var (committed, revoked) = (LastIndex, _revokeIndexes.GetValueOrDefault(id));
        Call call = random.Next(12) switch
        {
            < 4 => new(RequestKind.Command, LeaseRequests.Grant(id, random.Pick(2, 5, LongestTtlSeconds))),
            4 => new(RequestKind.Command, LeaseRequests.Revoke(id)),
            5 or 6 => new(RequestKind.Lease, LeaseRequests.TimeToLive(id)) { CheckResult = result => Check(result, renews: false) },
            7 => new(RequestKind.Lease, random.OneIn(2) ? LeaseRequests.Revoke(id) : LeaseRequests.KeepAlive(id)[..^1])
            {
                CheckResult = result => Assert.Equal(Refusal.UnknownCommand.Error, result.Error),
            },
            _ => new(RequestKind.Lease, LeaseRequests.KeepAlive(id)) { CheckResult = result => Check(result, renews: true) },
        };
        _calls.Add(call);
        _rig.Router.Accept(call.Request);
        Collect();

        void Check(CommandResult result, bool renews)
        {
            Assert.True(_rig.IsLeading);
            Assert.True(_rig.Applied >= (renews && result.IsSuccess ? revoked : committed), "the answer ignores a committed entry");
            Assert.Equal(_promised.TryGetValue(id, out var lease) ? null : Refusal.NoSuchLease.Error, result.Error);
            if (!result.IsSuccess) return;
            var (left, granted) = LeaseAnswers.Read(result.Payload);
            Assert.Equal(lease.TtlSeconds, renews ? left : granted);
            Assert.InRange(left, Math.Max(0, (long)(lease.Until - _rig.Now).TotalSeconds), lease.TtlSeconds);
            if (renews) Promise(id, left);
        }
    }

    private void Promise(long id, long ttlSeconds) => _promised[id] = (ttlSeconds, _rig.Now + TimeSpan.FromSeconds(ttlSeconds));

    private void GrantAndRevokeMany()
    {
        foreach (var kind in (LeaseChangeKind[])[LeaseChangeKind.Granted, LeaseChangeKind.Removed])
            Announce(new(false, [.. Enumerable.Range(100, 1100).Select(id => new LeaseChange(kind, id, 2))]));
    }

    private void Announce(LeaseChanges? changes) => _rig.Leases.Handle(new StateApplied(changes, []));

    private void Tick(int lag = 1)
    {
        _rig.Tick(TimeSpan.FromSeconds(1) / TicksPerSecond);
        Collect();
        if (!_isRough || random.OneIn(2))
            while (_reads.TryDequeue(out var id))
                _rig.Confirm(id, LastIndex);
        if (random.OneIn(lag))
            while (_log.Count > 0 && !(_isRough && random.OneIn(6)))
                ApplyNext();
        Collect();
    }

    private void Collect()
    {
        foreach (var (_, message) in _rig.Flush())
        {
            Assert.True(_rig.IsLeading);
            if (message is Read read) _reads.Enqueue(read.RequestId);
            if (message is not Propose propose) continue;
            if (_isRough && random.OneIn(5)) _rig.Refuse(propose.RequestId);
            else Append(propose);
        }
    }

    private void Append(Propose propose)
    {
        _log.Enqueue((propose, _rig.Now));
        Assert.True(Command.TryDecode(propose.Payload, out var kind, out var body));
        Assert.False(body.IsEmpty, "an entry has no purpose");
        if (kind == CommandKind.LeaseRevoke && LeaseFields.Read(body, out var fields) is null) _revokeIndexes[fields.Id] = LastIndex;
        if (kind != CommandKind.LeaseTimes) return;
        Assert.True(LeaseRequests.TryReadTimes(body, out var times));
        foreach (var time in times.Where(time => time.RemainingMilliseconds > 0))
            Assert.True(MayRecord && _promised[time.Id].TtlSeconds >= 5, "a time was recorded that must not be");
    }

    private void ApplyNext()
    {
        var (entry, proposedAt) = _log.Dequeue();
        var (store, command) = (_rig.Node.Store, entry.Payload);
        var isExpiry = Command.TryDecode(command, out var kind, out var body) && kind == CommandKind.LeasesExpired;
        if (isExpiry && _isRough && random.OneIn(5) && LeaseRequests.TryReadExpired(body, out var ids))
        {
            // The store does this if the leases have too many keys for one command.
            Announce(new(false, [new(LeaseChangeKind.Postponed, ids[^1], 0)]));
            command = LeaseRequests.Expire([.. ids.SkipLast(1)]);
        }

        var result = store.Apply(_rig.Applied + 1, command);
        _rig.Publish(_rig.Applied + 1);
        var changes = store.Leases.TakeChanges();
        foreach (var change in changes?.Changes ?? [])
        {
            if (change.Kind == LeaseChangeKind.Granted) Promise(change.Id, change.TtlSeconds);
            if (change.Kind == LeaseChangeKind.Removed && _promised.Remove(change.Id, out var lease) && isExpiry)
                Assert.True(proposedAt >= lease.Until, $"the lease {change.Id} expired at {proposedAt}, but was promised as {lease}");
        }

        if (!_rig.IsLeading && random.OneIn(2)) store.Leases.OnStateReplaced();
        Announce(store.Leases.TakeChanges() ?? changes);
        _rig.End(new(entry.RequestId, WaitEnd.Applied, _rig.Applied, result));
    }
}
