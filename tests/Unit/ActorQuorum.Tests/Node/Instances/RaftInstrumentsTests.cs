using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Metrics;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Tests.Node.Instances;

[Trait("Row", "RP-3")]
public sealed class RaftInstrumentsTests : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private readonly List<QuorumNode> _nodes = [];
    private readonly List<MetricReader> _readers = [];

    public async Task InitializeAsync()
    {
        var members = Enumerable.Range(1, 3)
            .Select(i => new MemberContact($"n{i}", Loopback.FreeAddress(), Loopback.FreeAddress()))
            .ToArray();
        foreach (var member in members)
        {
            _nodes.Add(await QuorumNode.StartAsync(
                new()
                {
                    Name = member.Name, ClusterName = "metrics", Members = members, DataDirectory = "unused",
                    Storage = StorageKind.Memory, Runtime = NodeRuntime.Threads,

                    // The expected counts assume a single leader, so a busy machine must not trigger another election.
                    Election = new() { Timeout = TimeSpan.FromSeconds(3) },
                },
                NullLoggerFactory.Instance));
            _readers.Add(new MetricReader(_nodes[^1]));
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var node in _nodes) await node.DisposeAsync();
        foreach (var reader in _readers) reader.Dispose();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Each_node_counts_its_own_work()
    {
        var follower = await FollowerAsync();
        var leader = _nodes.FindIndex(node => node.Status.Self.Id == node.Status.Leader);
        for (var i = 0; i < 10; i++) await _nodes[follower].ProposeAsync(Put($"k{i}"));
        await _nodes[follower].QueryAsync(Count(), Consistency.Linearizable);
        await _nodes[follower].QueryAsync(Count(), Consistency.Serializable);
        await Should.ThrowAsync<QuorumException>(() => _nodes[follower].ProposeAsync(new byte[2 << 20]));

        // In addition to the commands, each term has one no-op entry.
        Value(leader, "actorquorum.proposals").ShouldBe(10);
        Value(leader, "actorquorum.requests.received").ShouldBe(11);
        Value(leader, "actorquorum.leader.self").ShouldBe(1);
        Value(leader, "actorquorum.leader.priority").ShouldBe(1);
        Value(leader, "actorquorum.elections.won").ShouldBeGreaterThanOrEqualTo(1);
        Value(leader, "actorquorum.commits").ShouldBeGreaterThanOrEqualTo(11);
        Value(leader, "actorquorum.queries", "linearizable").ShouldBe(0);
        Series(leader, "actorquorum.proposal.duration").Single().Count.ShouldBe(10);
        Series(leader, "actorquorum.log.fsync.duration").Single().Count.ShouldBeGreaterThan(0);
        Series(leader, "actorquorum.log.batch.entries").Single().Sum.ShouldBeGreaterThanOrEqualTo(11);
        Series(leader, "actorquorum.peer.connected").Select(series => series.Value).ShouldBe([1, 1]);
        await UntilAsync(() => Series(leader, "actorquorum.peer.round_trip.duration").Count(series => series.Count > 0) == 2);
        foreach (var family in _readers[leader].Collect())
            foreach (var tag in family.Series.SelectMany(series => series.Tags)) family.Description.ShouldEndWith($" Tags: {tag.Key}.");

        Value(follower, "actorquorum.proposals").ShouldBe(0);
        Value(follower, "actorquorum.requests.forwarded").ShouldBe(11);
        Value(follower, "actorquorum.queries", "linearizable").ShouldBe(1);
        Value(follower, "actorquorum.queries", "serializable").ShouldBe(1);
        Value(follower, "actorquorum.requests.failed", "TooLarge").ShouldBe(1);
        Value(follower, "actorquorum.leader.present").ShouldBe(1);
        Value(follower, "actorquorum.leader.self").ShouldBe(0);
        Value(follower, "actorquorum.requests.pending").ShouldBe(0);
        Series(follower, "actorquorum.mailbox.messages").Select(series => series.Tags[0].Value)
            .ShouldBe(["node", "clock", "election", "storage", "snapshots"]);
        Series(follower, "actorquorum.proposal.duration").ShouldBeEmpty();
        await UntilAsync(() => Value(follower, "actorquorum.applies") >= 11);
        await UntilAsync(() => Value(follower, "actorquorum.apply.lag.entries") == 0);
        await UntilAsync(() => Value(follower, "actorquorum.revision") == 11);
    }

    [Fact]
    public async Task A_stopped_node_has_no_metrics()
    {
        await _nodes[0].StopAsync();
        _readers[0].Collect().ShouldBeEmpty();
        _readers[1].Collect().ShouldNotBeEmpty();
    }

    private static ReadOnlyMemory<byte> Put(string key) => Command.Encode(
        CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8("v") });

    private static ReadOnlyMemory<byte> Count() =>
        Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFromUtf8("k"), CountOnly = true });

    private static async Task UntilAsync(Func<bool> condition)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (!condition()) await timer.WaitForNextTickAsync(deadline.Token);
    }

    /// <summary>Waits until all nodes agree on the leader, and returns the index of a follower.</summary>
    private async Task<int> FollowerAsync()
    {
        await UntilAsync(() => _nodes.All(node => !node.Status.Leader.IsNone && node.Status.Leader == _nodes[0].Status.Leader));
        return _nodes.FindIndex(node => node.Status.Self.Id != node.Status.Leader);
    }

    private double Value(int node, string name, string? tag = null) =>
        Series(node, name).Single(series => tag is null || (string?)series.Tags[0].Value == tag).Value;

    private IReadOnlyList<MetricSeriesSnapshot> Series(int node, string name) =>
        _readers[node].Collect().Single(family => family.Name == name).Series;
}
