using ActorQuorum.BackgroundTasks.Leases;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Responses;
using ActorQuorum.TestKit.Cluster;
using Google.Protobuf;

namespace ActorQuorum.Tests.Actors.Routing;

/// <summary>Thousands of leases are expired, checkpointed and listed in steps of limited size, and with limited memory.</summary>
[Trait("Kind", "gate")]
public sealed class ManyLeasesTests
{
    private const int TtlSeconds = 10;
    private const int MaxStep = 1000;

    [Theory]
    [InlineData(2100, false, MaxStep)]
    [InlineData(250, true, 100)]
    public void A_tick_expires_a_limited_number_and_fewer_while_a_follower_is_short_of_space(int count, bool isThrottled, int perTick)
    {
        var node = new RouterFixture(FeatureLevel.Initial);
        var ids = CreateIds(count);
        foreach (var id in isThrottled ? ids : [])
        {
            node.Node.Store.Apply(2 * id, LeaseRequests.Grant(id, TtlSeconds));
            node.Node.Store.Apply((2 * id) + 1, StringCommands.Put($"{id}", "", id));
        }

        node.Publish((2 * count) + 1);
        node.Elect(node.Node.View.Self);
        node.Flush();
        node.Leases.Handle(new StateApplied(Change(LeaseChangeKind.Granted, ids), []));
        if (isThrottled) node.ReportPace(new(long.MaxValue, DeleteBytes: 1));
        for (var tick = 1; tick <= 3; tick++)
        {
            node.Tick(TimeSpan.FromSeconds(TtlSeconds));
            foreach (var expiry in node.Take<Propose>())
            {
                LeaseRequests.TryReadExpired(GetBody(expiry.Payload), out var expired).ShouldBeTrue();
                expired.Count.ShouldBeInRange(1, 100);
                node.End(new(expiry.RequestId, WaitOutcome.Applied, 1));
            }

            node.Node.Metrics.LeasesExpired.ShouldBe(Math.Min(count, tick * perTick));
        }
    }

    [Theory, AllCombinations]
    public void A_checkpoint_that_became_needless_while_it_waited_is_not_logged(
        bool isRejected, [Values("nothing", "new term", "full disk", "expiry")] string meanwhile)
    {
        var clock = new LeaseClock();
        var recorder = new LeaseCheckpointer();
        var now = TimeSpan.FromSeconds(2);
        var ids = CreateIds(MaxStep + 10);
        clock.Apply(Change(LeaseChangeKind.Granted, ids), TimeSpan.Zero);
        Take().ShouldBe(ids[..MaxStep]);
        if (isRejected) recorder.OnRejected(clock);
        clock.Renew(1, now, out _).ShouldBe(isRejected ? LeaseState.Alive : LeaseState.Recorded);

        clock.Renew(ids[^1], now, out _);
        clock.ExpectRevoke(ids[^2]);
        clock.Apply(Change(LeaseChangeKind.Removed, [ids[^3]]), now);
        recorder.Erase(1);
        recorder.Erase(2);
        recorder.Apply(Change(LeaseChangeKind.TimeRecorded, [1], remainingMilliseconds: 8000));
        recorder.Apply(Change(LeaseChangeKind.TimeRecorded, [2]));
        if (meanwhile == "new term") recorder.Restart(now);
        else Take(mayRecord: meanwhile != "full disk").ShouldBe([1]);
        if (meanwhile == "expiry") now += TimeSpan.FromSeconds(TtlSeconds);
        Take().ShouldBe(meanwhile == "nothing" ? ids[MaxStep..^3] : []);

        List<long> Take(bool mayRecord = true)
        {
            if (recorder.TakeCommand(clock, now, mayRecord) is not { } command) return [];
            LeaseRequests.TryReadTimes(GetBody(command), out var times).ShouldBeTrue();
            times.ShouldNotBeEmpty();
            return times.ConvertAll(time => time.Id);
        }
    }

    [Fact]
    public void The_rate_of_checkpoints_does_not_grow_with_the_number_of_leases_and_each_term_begins_with_one()
    {
        const int Count = 50_000;
        var clock = new LeaseClock();
        var checkpointer = new LeaseCheckpointer();
        clock.Apply(Change(LeaseChangeKind.Granted, CreateIds(Count)), TimeSpan.Zero);

        Enumerable.Range(1, 6).Select(CountCheckpoints).ShouldBe([Count, 0, 0, 0, 0, Count]);
        checkpointer.Restart(TimeSpan.FromSeconds(6));
        CountCheckpoints(7).ShouldBe(Count);

        int CountCheckpoints(int second)
        {
            var count = 0;
            while (checkpointer.TakeCommand(clock, TimeSpan.FromSeconds(second), mayCheckpoint: true) is not null) count += MaxStep;
            return count;
        }
    }

    [Fact]
    public void Checkpoints_and_expiries_of_a_newer_release_are_read_without_their_unknown_fields()
    {
        byte[] unknownField = [(9 << 3) | 2, 2, 1 << 3, 5];
        byte[] timeWithoutLease = [2 << 3, 1];
        byte[] times = [.. timeWithoutLease, .. GetBody(LeaseRequests.RecordTimes([new(7, 800)])).Span, .. unknownField];
        byte[] expiry = [.. unknownField, .. GetBody(LeaseRequests.Expire([7])).Span];
        LeaseRequests.TryReadTimes(times, out var readTimes).ShouldBeTrue();
        LeaseRequests.TryReadExpired(expiry, out var readIds).ShouldBeTrue();
        (readTimes.Single(), readIds.Single()).ShouldBe((new LeaseTime(7, 800), 7));
    }

    [Theory, AllCombinations]
    public void A_list_of_leases_or_keys_is_complete_if_it_fits_the_memory([Values(10, 2000)] int count, [Values(1000, 1 << 20)] int bytes)
    {
        var node = new RouterFixture(FeatureLevel.Current);
        var ids = CreateIds(count).ConvertAll(id => (1L << 62) + id);
        foreach (var id in ids) node.Node.Store.Apply(2, LeaseRequests.Grant(id, TtlSeconds));
        node.Publish(2);
        var leases = new LeaseLeasesResponse { Leases = { ids.Select(id => new LeaseStatus { ID = id }) } };
        var keys = new LeaseTimeToLiveResponse { Keys = { ids.Select(id => ByteString.CopyFromUtf8($"{id}")) } };
        var memory = new MemoryBudget(bytes);

        Compare(leases, LeaseResponses.EncodeIds(node.Node.View.State.View.Keys.Leases, memory));
        Compare(keys, LeaseResponses.TryEncodeKeys(keys.Keys.Select(key => key.ToByteArray()), count, memory)!.Value);

        void Compare(IMessage expected, EncodedResponse actual)
        {
            actual.SizeBytes.ShouldBe(expected.CalculateSize());
            actual.IsWritten.ShouldBe(actual.SizeBytes <= Math.Max(MemoryBudget.SmallBytes, memory.MaxBytes));
            if (actual.IsWritten) actual.Bytes.ToArray().ShouldBe(expected.ToByteArray());
        }
    }

    [Theory]
    [InlineData(20, 20, 1)]
    [InlineData(40, 20, 1)]
    [InlineData(10, 20, 2)]
    [InlineData(2000, 20, 2)]
    public void The_keys_of_a_lease_are_listed_once_unless_the_first_ones_mislead(int firstBytes, int laterBytes, int passes)
    {
        List<byte[]> keys = [.. Enumerable.Range(0, 3000).Select(at => new byte[at < 100 ? firstBytes : laterBytes])];
        var listed = 0;
        var memory = new MemoryBudget(1 << 20);

        var response = LeaseResponses.TryEncodeKeys(keys.Where(_ => ++listed > 0), keys.Count, memory)!.Value;

        var expected = new LeaseTimeToLiveResponse { Keys = { keys.Select(key => ByteString.CopyFrom(key)) } };
        response.Bytes.ToArray().ShouldBe(expected.ToByteArray());
        (listed / keys.Count, memory.ReservedBytes).ShouldBe((passes, 0));
        LeaseResponses.TryEncodeKeys(keys, keys.Count - 1, memory).ShouldBeNull();
        memory.ReservedBytes.ShouldBe(0);
    }

    private static List<long> CreateIds(int count) => [.. Enumerable.Range(1, count).Select(id => (long)id)];

    private static LeaseChanges Change(LeaseChangeKind kind, IEnumerable<long> ids, long remainingMilliseconds = 0) =>
        new(false, [.. ids.Select(id => new LeaseChange(kind, id, TtlSeconds, remainingMilliseconds))]);

    private static ReadOnlyMemory<byte> GetBody(ReadOnlyMemory<byte> command) =>
        Command.TryDecode(command, out _, out var body) ? body : default;
}
