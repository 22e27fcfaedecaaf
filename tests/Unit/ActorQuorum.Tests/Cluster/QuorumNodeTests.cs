using System.Net;
using System.Net.Sockets;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Leases;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Tests.Cluster;

/// <summary>Runs in-process nodes with real sockets and disks.</summary>
public sealed class QuorumNodeTests : IAsyncLifetime
{
    private readonly string _directory = Path.Combine(AppContext.BaseDirectory, "nodes", Guid.NewGuid().ToString("n"));
    private readonly List<QuorumNode> _nodes = [];
    private ElectionOptions _election = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var node in _nodes) await node.DisposeAsync();
        if (Directory.Exists(_directory)) Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Each_of_three_nodes_accepts_writes_and_reads_and_a_restart_keeps_the_data()
    {
        var members = Members(3);
        var nodes = await StartClusterAsync(members);
        await Leadership.LeaderAsync(nodes);
        foreach (var node in nodes) (await node.ProposeAsync(Put($"from-{node.Status.Self.Name}", "x"))).IsSuccess.ShouldBeTrue();
        foreach (var node in nodes) (await CountKeysAsync(node, Consistency.Linearizable)).ShouldBe(3);
        foreach (var node in nodes) await node.StopAsync();
        _nodes.Clear();
        nodes = await StartClusterAsync(members);
        (await CountKeysAsync(nodes[1], Consistency.Linearizable)).ShouldBe(3);
    }

    [Fact]
    public async Task A_leader_transfers_its_leadership_before_it_stops()
    {
        var nodes = await StartClusterAsync(3);
        var leader = await Leadership.LeaderAsync(nodes);
        await leader.ProposeAsync(Put("a", "1"));
        (await leader.HandOverAsync(Eventually.Deadline)).ShouldBeTrue();
        await leader.StopAsync();
        leader.Completion.Status.ShouldBe(TaskStatus.RanToCompletion);
        var others = nodes.Where(node => node != leader).ToArray();
        (await Leadership.LeaderAsync(others)).ShouldNotBe(leader);
        (await others[0].ProposeAsync(Put("b", "2"))).IsSuccess.ShouldBeTrue();
    }

    [Fact]
    [Trait("Length", "medium")]
    [Trait("Row", "RP-5")]
    public async Task A_node_can_be_inspected()
    {
        _election = new() { Timeout = Leadership.SteadyTimeout };
        var nodes = await StartClusterAsync(3);
        var leader = await Leadership.LeaderAsync(nodes);
        await leader.ProposeAsync(Put("a", "1"));

        var inspection = await leader.InspectAsync();

        inspection.Status.Role.ShouldBe(Role.Leader);
        inspection.Vote.ShouldBe(leader.Status.Self.Id);
        inspection.FirstIndex.ShouldBe(1);
        inspection.LastTerm.ShouldBe(inspection.Status.Term);
        inspection.Status.AppliedIndex.ShouldBeInRange(2, inspection.Status.CommitIndex);
        inspection.DurableIndex.ShouldBeInRange(inspection.Status.AppliedIndex, inspection.Status.LastIndex);
        inspection.Followers.Select(follower => follower.Id).Order()
            .ShouldBe(nodes.Where(node => node != leader).Select(node => node.Status.Self.Id).Order());
        inspection.Followers.Count(follower => follower.MatchIndex >= inspection.Status.CommitIndex).ShouldBePositive();
        inspection.Peers.Count.ShouldBe(2);
        inspection.Queues.Select(queue => queue.Name).ShouldBe(
        [
            "mailbox node", "mailbox clock", "mailbox election", "mailbox storage", "mailbox snapshots",
            "requests pending", "requests leaderless",
            "disk gathering", "disk writing", "reads behind apply",
        ]);

        var follower = await nodes.First(node => node != leader).InspectAsync();
        follower.Followers.ShouldBeEmpty();
        follower.Status.Leader.ShouldBe(leader.Status.Self.Id);
    }

    [Fact]
    public async Task A_stopped_node_refuses_requests_and_inspections()
    {
        var nodes = await StartClusterAsync(1);
        await Leadership.LeaderAsync(nodes);
        await nodes[0].StopAsync();
        (await Should.ThrowAsync<QuorumException>(() => nodes[0].ProposeAsync(Put("a", "1")))).Error.ShouldBe(QuorumError.Stopped);
        (await Should.ThrowAsync<QuorumException>(() => nodes[0].InspectAsync())).Error.ShouldBe(QuorumError.Stopped);
    }

    [Fact]
    public async Task A_request_over_the_limit_is_refused_before_it_is_copied()
    {
        var nodes = await StartClusterAsync(1);
        var tooLarge = new byte[new LimitOptions().RequestSizeBytes + 1];
        (await Should.ThrowAsync<QuorumException>(() => nodes[0].ProposeAsync(tooLarge))).Error.ShouldBe(QuorumError.TooLarge);
    }

    [Fact]
    public async Task Too_many_pending_requests_are_refused_as_overload()
    {
        var members = Members(3);
        var limits = new LimitOptions { PendingRequests = 2, RequestTimeout = TimeSpan.FromMinutes(1) };
        var loneNode = await StartAsync(members[0], members, limits);
        using var cancellation = new CancellationTokenSource();
        var waiting = Enumerable.Range(0, 2).Select(i => loneNode.ProposeAsync(Put($"k{i}", "x"), cancellation.Token)).ToArray();
        (await Should.ThrowAsync<QuorumException>(() => loneNode.ProposeAsync(Put("k", "x")))).Error.ShouldBe(QuorumError.Overloaded);
        var keepAlive = loneNode.QueryAsync(LeaseRequests.KeepAlive(1), Consistency.Linearizable, cancellation.Token);
        keepAlive.IsFaulted.ShouldBeFalse("keep-alives have a limit of their own");
        await cancellation.CancelAsync();
        foreach (var task in waiting.Append(keepAlive)) await Should.ThrowAsync<OperationCanceledException>(() => task);
        var nextRequest = loneNode.ProposeAsync(Put("k", "x"));
        nextRequest.IsFaulted.ShouldBeFalse("cancelled requests no longer count");
        await loneNode.StopAsync();
        await Should.ThrowAsync<QuorumException>(() => nextRequest);
    }

    [Fact]
    public async Task Without_a_leader_a_request_fails_at_its_deadline()
    {
        var members = Members(3);
        var loneNode = await StartAsync(members[0], members, new() { RequestTimeout = TimeSpan.FromMilliseconds(200) });
        (await Should.ThrowAsync<QuorumException>(() => loneNode.ProposeAsync(Put("a", "1")))).Error.ShouldBe(QuorumError.NoLeader);
    }

    [Fact]
    public async Task A_peer_port_in_use_is_reported_and_the_data_directory_is_released()
    {
        var members = Members(1);
        using var other = new TcpListener(IPEndPoint.Parse(members[0].PeerAddress));
        other.Start();
        (await Should.ThrowAsync<IOException>(() => StartAsync(members[0], members, new()))).Message.ShouldContain(members[0].PeerAddress);
        other.Stop();
        await StartAsync(members[0], members, new());
    }

    [Fact]
    public async Task A_node_whose_log_cannot_be_written_stops_with_an_error()
    {
        var members = Members(1);
        var node = await StartAsync(members[0], members, new(), new() { SegmentSizeBytes = 64 << 10 });
        await node.ProposeAsync(Put("a", "1"));
        var log = Path.Combine(_directory, "n1", "log");
        Directory.Move(log, log + "-aside");

        // The first write fills the log's segment, and the next segment cannot be created. The second write does not wait for the first,
        // because one of the node's own entries could stop the node in between.
        var large = Put("b", new string('x', 100_000));
        var refused = await Should.ThrowAsync<QuorumException>(() => Task.WhenAll(node.ProposeAsync(large), node.ProposeAsync(large)));

        refused.Error.ShouldBe(QuorumError.OutcomeUnknown);
        (await Should.ThrowAsync<IOException>(() => node.Completion)).Message.ShouldContain(log);
        var stopping = node.StopAsync();
        do (await Should.ThrowAsync<QuorumException>(() => node.ProposeAsync(large))).Error.ShouldBe(QuorumError.Stopped);
        while (!stopping.IsCompleted);
        await stopping;
        Directory.Move(log + "-aside", log);
        (await CountKeysAsync(await StartAsync(members[0], members, new()), Consistency.Linearizable)).ShouldBeGreaterThan(0);
    }

    private static ReadOnlyMemory<byte> Put(string key, string value) => Command.Encode(
        CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) });

    private static async Task<long> CountKeysAsync(QuorumNode node, Consistency consistency)
    {
        var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        var result = await node.QueryAsync(Command.Encode(CommandKind.Range, all), consistency);
        result.Error.ShouldBeNull();
        return RangeResponse.Parser.ParseFrom(result.Payload.Span).Count;
    }

    private static MemberContact[] Members(int count) =>
        [.. Enumerable.Range(1, count).Select(i => new MemberContact($"n{i}", Loopback.FreeAddress(), "127.0.0.1:1"))];

    private Task<QuorumNode[]> StartClusterAsync(int count) => StartClusterAsync(Members(count));

    private async Task<QuorumNode[]> StartClusterAsync(MemberContact[] members)
    {
        var nodes = new List<QuorumNode>();
        foreach (var member in members)
            nodes.Add(await StartAsync(member, members, new() { RequestTimeout = TimeSpan.FromSeconds(30) }));
        return [.. nodes];
    }

    private async Task<QuorumNode> StartAsync(MemberContact self, MemberContact[] members, LimitOptions limits, StorageOptions? log = null)
    {
        var node = await QuorumNode.StartAsync(
            new()
            {
                Name = self.Name,
                DataDirectory = Path.Combine(_directory, self.Name),
                ClusterName = "test",
                Members = members,
                Limits = limits,
                Election = _election,
                Log = log ?? new(),
            },
            NullLoggerFactory.Instance);
        _nodes.Add(node);
        return node;
    }
}
