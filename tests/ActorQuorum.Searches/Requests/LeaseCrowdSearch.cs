using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Duties.Leases;
using ActorQuorum.Platform;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Requests;

/// <summary>Thousands of leases expire and are recorded, each once, in steps of limited size and with limited memory.</summary>
internal static class LeaseCrowdSearch
{
    private const int TtlSeconds = 10;
    private const int MaxStep = 1000;

    private static readonly TimeSpan s_ttl = TimeSpan.FromSeconds(TtlSeconds);

    [SearchKind("leasecrowds", seeds: 8)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        Expire(random, isPaced: seed % 2 == 0);
        Churn(random);
        for (var round = 0; round < 8; round++) Record(random);
        ReadNewerFormats(random);
    }

    private static List<long> CreateIds(int first, int count) => [.. Enumerable.Range(first, count).Select(id => (long)id)];

    private static LeaseChanges Change(LeaseChangeKind kind, IEnumerable<long> ids, long remaining = 0) =>
        new(false, [.. ids.Select(id => new LeaseChange(kind, id, TtlSeconds, remaining))]);

    private static ReadOnlyMemory<byte> GetBody(ReadOnlyMemory<byte> command) =>
        Command.TryDecode(command, out _, out var body) ? body : default;

    /// <summary>A tick expires ten times 100 leases. It expires only 100 while a follower is short of room for tombstones.</summary>
    private static void Expire(Random random, bool isPaced)
    {
        var rig = new RouterRig(FeatureLevel.Initial);
        var ids = CreateIds(1, isPaced ? random.Next(150, 400) : random.Next(1100, 2500));
        foreach (var id in isPaced ? ids : [])
        {
            rig.Node.Store.Apply(2 * id, LeaseRequests.Grant(id, TtlSeconds));
            rig.Node.Store.Apply((2 * id) + 1, StoredText.Put($"{id}", "", id));
        }

        rig.Publish((2 * ids.Count) + 1);
        rig.Elect(rig.Node.Self);
        rig.Flush();
        rig.Leases.Handle(new StateApplied(Change(LeaseChangeKind.Granted, ids), []));
        if (isPaced) rig.ReportPace(new(long.MaxValue, DeleteBytes: 1));
        for (var left = ids.Count; left > 0;)
        {
            rig.Tick(s_ttl);
            foreach (var expiry in rig.Flush().Select(sent => (Propose)sent.Message))
            {
                Assert.True(LeaseRequests.TryReadExpired(GetBody(expiry.Payload), out var expired));
                Assert.InRange(expired.Count, 1, 100);
                rig.End(new(expiry.RequestId, WaitEnd.Applied, 1));
            }

            left -= Math.Min(left, isPaced ? 100 : MaxStep);
            Assert.Equal(ids.Count - left, rig.Node.Tally.LeasesExpired);
        }
    }

    private static void Churn(Random random)
    {
        var clock = new LeaseClock();
        HashSet<long> alive = [];
        HashSet<long> expiring = [];
        for (var step = 0; step < 40; step++)
        {
            var now = step * s_ttl;
            var ids = CreateIds(step * 10_000, random.Pick(9, 9, 1500));
            var replaces = random.OneIn(8);
            if (replaces) alive.Clear();
            if (replaces) expiring.Clear();
            clock.Apply(Change(LeaseChangeKind.Granted, ids) with { ReplacesAll = replaces }, now);
            if (replaces) Assert.Equal(ids.Count, clock.QueueLength);
            clock.Apply(Change(LeaseChangeKind.Removed, ids.Skip(5)), now);
            alive.UnionWith(ids.Take(5));
            Assert.Equal(alive.Count + expiring.Count, clock.Count);
            Assert.InRange(clock.QueueLength, alive.Count, MaxStep + (2 * clock.Count));

            if (random.OneIn(3))
            {
                if (random.OneIn(2)) clock.Restart(now);
                else clock.CancelExpiry([.. expiring, .. ids]);
                alive.UnionWith(expiring);
                expiring.Clear();
            }

            if (random.OneIn(2)) continue;

            while (clock.TakeExpired(now + s_ttl, MaxStep, isLast: id => id % 3 == 0) is { IsEmpty: false } expired)
            {
                Assert.DoesNotContain(expired.SkipLast(1), id => id % 3 == 0);
                Assert.All(expired, id => Assert.True(alive.Remove(id) && expiring.Add(id), "a lease has expired twice"));
            }

            Assert.Empty(alive);
        }

        // Stale entries count toward the work of one call.
        var many = CreateIds(1, random.Next(1100, 2000));
        clock.Apply(Change(LeaseChangeKind.Granted, many) with { ReplacesAll = true }, TimeSpan.Zero);
        clock.Apply(Change(LeaseChangeKind.Granted, many), s_ttl);
        Assert.Empty(clock.TakeExpired(s_ttl, limit: 100));
        Assert.Equal((2 * many.Count) - MaxStep, clock.QueueLength);
    }

    /// <summary>The log gets no time and no erasure that has become needless while it waited.</summary>
    private static void Record(Random random)
    {
        var clock = new LeaseClock();
        var recorder = new LeaseTimeRecorder();
        var now = TimeSpan.FromSeconds(2);
        var ids = CreateIds(1, MaxStep + random.Next(5, 50));
        clock.Apply(Change(LeaseChangeKind.Granted, ids), TimeSpan.Zero);
        Assert.Equal(ids[..MaxStep], Take());

        var isRefused = random.OneIn(2);
        if (isRefused) recorder.Refused(clock);
        Assert.Equal(isRefused ? LeaseState.Alive : LeaseState.Recorded, clock.Renew(1, now, out _));
        clock.Renew(ids[^1], now, out _);
        clock.ExpectRevoke(ids[^2]);
        clock.Apply(Change(LeaseChangeKind.Removed, [ids[^3]]), now);
        recorder.Erase(1);
        recorder.Erase(2);
        recorder.Apply(Change(LeaseChangeKind.TimeRecorded, [1], remaining: 8000));
        recorder.Apply(Change(LeaseChangeKind.TimeRecorded, [2]));

        var isNewTerm = random.OneIn(4);
        var hasRoom = !random.OneIn(4);
        if (isNewTerm) recorder.Restart(now);
        else Assert.Equal([1], Take(hasRoom));
        if (!isNewTerm && hasRoom) now += TimeSpan.FromSeconds(random.Pick(0, 1, TtlSeconds));
        Assert.Equal(isNewTerm || !hasRoom || now > s_ttl ? [] : ids[MaxStep..^3], Take());

        List<long> Take(bool mayRecord = true)
        {
            if (recorder.TakeCommand(clock, now, mayRecord) is not { } command) return [];

            Assert.True(LeaseRequests.TryReadTimes(GetBody(command), out var times) && times.Count > 0);
            return times.ConvertAll(time => time.Id);
        }
    }

    /// <summary>The readers skip unknown fields, and a time without a lease.</summary>
    private static void ReadNewerFormats(Random random)
    {
        byte[] unknown = [(9 << 3) | 2, 2, 1 << 3, (byte)random.Next(1, 128)];
        var time = new LeaseTime(random.Next(1, 1000), random.Next(1, 1000));
        byte[] times = [2 << 3, 1, .. GetBody(LeaseRequests.RecordTimes([time])).Span, .. unknown];
        byte[] expiry = [.. unknown, .. GetBody(LeaseRequests.Expire([time.Id])).Span];
        Assert.True(LeaseRequests.TryReadTimes(times, out var readTimes));
        Assert.True(LeaseRequests.TryReadExpired(expiry, out var readIds));
        Assert.Equal((time, time.Id), (Assert.Single(readTimes), Assert.Single(readIds)));
    }
}
