using ActorQuorum.StateMachine.Leases;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Commands;

/// <summary>Compares the leader's clock with a list of deadlines, and with the rules in docs/internals/state-machine.md.</summary>
internal sealed class LeaseClockSearch(Random random)
{
    private readonly LeaseClock _clock = new();
    private readonly Dictionary<long, Holder> _holders = [];
    private long _milliseconds;

    private TimeSpan Now => TimeSpan.FromMilliseconds(_milliseconds);

    [SearchKind("leaseclocks", seeds: 2)]
    public static void Run(ulong seed) => new LeaseClockSearch(new((int)seed)).Run();

    private void Run()
    {
        for (var step = 0; step < 6000; step++)
        {
            _milliseconds += random.Next(250);
            var id = random.Next(1, 7);
            if (_holders.TryGetValue(id, out var holder)) Use(id, holder);
            else Grant(id);
            if (random.OneIn(10)) Expire();
            if (random.OneIn(200)) Elect();
            if (random.OneIn(200)) GrantAndRemoveMany();
            _clock.Count.ShouldBe(_holders.Count);
        }
    }

    private void Announce(LeaseChange change, bool replacesAll = false) => _clock.Apply(new(replacesAll, [change]), Now);

    private void Grant(long id)
    {
        _clock.CancelExpiry([id]);
        _clock.CancelRecording(id);
        _clock.ExpectRevoke(id);
        Announce(new(LeaseChangeKind.TimeRecorded, id, 2, 1));
        (_clock.Renew(id, Now, out _), _clock.IsRenewalRegular(id, Now)).ShouldBe((LeaseState.Unknown, false));
        _clock.BeginRecording(id, Now).ShouldBeNull();
        var isSnapshot = random.OneIn(20);
        if (isSnapshot) _holders.Clear();
        var holder = new Holder(random.Pick(2000, 3000, 5000, 12_000)) { Logged = isSnapshot ? random.Pick(0, 1500) : 0 };
        holder.Deadline = _milliseconds + holder.Inherited;
        _holders[id] = holder;
        Announce(new(LeaseChangeKind.Granted, id, holder.Ttl / 1000, holder.Logged), isSnapshot);
    }

    private void Use(long id, Holder holder)
    {
        var left = holder.Deadline - _milliseconds;
        var isIdle = holder is { Ttl: >= 5000, IsRevoking: false } && left > 0 && left <= holder.Ttl / (holder.HasRenewed ? 2 : 1);
        _clock.Find(id, Now, out _, out var remaining).ShouldBe(holder.IsExpiring ? LeaseState.Expiring : LeaseState.Alive);
        remaining.ShouldBe(TimeSpan.FromMilliseconds(Math.Max(0, left)));
        _clock.IsRenewalRegular(id, Now).ShouldBe(3 * left >= holder.Ttl && holder.Ttl - left >= Math.Min(1000, holder.Ttl / 4));
        _clock.FindIdle(Now, TimeSpan.FromSeconds(1)).Contains(id).ShouldBe(isIdle && holder.Inherited - left >= 1000);
        switch (random.Next(16))
        {
            case 0:
                Announce(new(LeaseChangeKind.Removed, id, 0));
                _holders.Remove(id);
                break;
            case 1 or 2:
                Announce(new(LeaseChangeKind.Postponed, id, 0));
                holder.IsExpiring = false;
                break;
            case 3 when random.OneIn(3):
                _clock.ExpectRevoke(id);
                holder.IsRevoking = true;
                break;
            case 4 or 5 or 6:
                (_clock.BeginRecording(id, Now)?.RemainingMilliseconds).ShouldBe(isIdle ? left : null);
                if (isIdle) holder.Proposed = left;
                break;
            case 7 or 8:
                _clock.CancelRecording(id);
                holder.Proposed = 0;
                break;
            case 9 or 10:
                Announce(new(LeaseChangeKind.TimeRecorded, id, holder.Ttl / 1000, holder.Proposed));
                holder.Logged = holder.Proposed;
                holder.Proposed = 0;
                break;
            case > 12:
                Renew(id, holder);
                break;
        }
    }

    private void Renew(long id, Holder holder)
    {
        var renewed = holder.Logged + holder.Proposed > 0 ? LeaseState.Recorded : LeaseState.Alive;
        _clock.Renew(id, Now, out _).ShouldBe(holder.IsExpiring ? LeaseState.Expiring : renewed);
        if (holder.IsExpiring) return;
        holder.Deadline = _milliseconds + holder.Ttl;
        holder.HasRenewed = true;
    }

    /// <summary>Each lease that is due expires once. A call examines a limited part of the queue, and respects its batch.</summary>
    private void Expire()
    {
        var limit = random.Pick(1, 10);
        var last = random.Next(1, 7);
        for (var call = 0; call < 10; call++)
        {
            var queued = _clock.QueueLength;
            var expired = _clock.TakeExpired(Now, limit, id => id == last);
            Assert.InRange(queued - _clock.QueueLength, 0, 1000);
            Assert.InRange(expired.Length, 0, limit);
            Assert.DoesNotContain(last, expired.SkipLast(1));
            foreach (var holder in expired.Select(id => _holders[id]))
            {
                IsDue(holder).ShouldBeTrue();
                holder.IsExpiring = true;
            }
        }

        Assert.DoesNotContain(_holders.Values, IsDue);
    }

    private bool IsDue(Holder holder) => !holder.IsExpiring && holder.Deadline <= _milliseconds;

    private void Elect()
    {
        _clock.Restart(Now);
        foreach (var (id, old) in _holders.ToList())
            _holders[id] = new(old.Ttl) { Deadline = _milliseconds + old.Inherited, Logged = old.Logged, IsRevoking = old.IsRevoking };
    }

    private void GrantAndRemoveMany()
    {
        var ids = Enumerable.Range(100, random.Pick(1001, 1500)).ToList();
        foreach (var kind in (LeaseChangeKind[])[LeaseChangeKind.Granted, LeaseChangeKind.Removed])
            _clock.Apply(new(false, [.. ids.Select(id => new LeaseChange(kind, id, 2))]), Now);
        _clock.QueueLength.ShouldBeLessThan(1100, "removed leases must not fill the memory");
    }

    /// <summary>All times are in milliseconds.</summary>
    private sealed record Holder(long Ttl)
    {
        public long Deadline { get; set; }

        public long Logged { get; set; }

        public long Proposed { get; set; }

        public bool IsExpiring { get; set; }

        public bool IsRevoking { get; set; }

        public bool HasRenewed { get; set; }

        /// <summary>The time that a new leader grants.</summary>
        public long Inherited => Logged > 0 ? Logged : Ttl;
    }
}
