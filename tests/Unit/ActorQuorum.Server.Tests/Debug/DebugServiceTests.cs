using ActorQuorum.Replicas;
using ActorQuorum.Server.Debug.Wire;

namespace ActorQuorum.Server.Tests.Debug;

[Trait("Row", "RP-5")]
public sealed class DebugServiceTests
{
    private const string Dump = "/actorquorum.v1.Debug/Dump";

    [Fact]
    public async Task The_dump_contains_the_whole_internal_state()
    {
        var node = new InspectableNode();
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);

        var dump = (await client.CallAsync(Dump, new DumpRequest())).Read(DumpResponse.Parser);

        dump.ShouldBe(new DumpResponse
        {
            Header = new Header { ClusterId = 0xFEDC_BA98_7654_3210, MemberId = 0xA1, Revision = 1, RaftTerm = 7 },
            Name = "n1", Role = "leader", Term = 7, Vote = 0xA1, VoteName = "n1", Leader = 0xA1, LeaderName = "n1", Proven = true,
            FirstIndex = 3, LastIndex = 2, LastTerm = 6, CommitIndex = 1, AppliedIndex = 0, DurableIndex = 9, LogSizeBytes = 12_345,
            Followers =
            {
                new Follower
                {
                    Id = 0xB2, Name = "n2", MatchIndex = 4, NextIndex = 6, Probing = true, Proven = true, UnderWay = 2, SinceHeardMs = 15,
                },
            },
            Peers = { new Peer { Id = 0xB2, Name = "n2", Connected = true } },
            Queues = { new Queue { Name = "mailbox node", Length = 5 }, new Queue { Name = "requests pending", Length = 6, Limit = 7 } },
        });
    }

    [Fact]
    public async Task Unknown_members_are_shown_by_id()
    {
        var node = new InspectableNode { Vote = MemberId.None, Follower = new(0xC3) };
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);

        var dump = (await client.CallAsync(Dump, new DumpRequest())).Read(DumpResponse.Parser);

        (dump.Vote, dump.VoteName, dump.Followers[0].Name).ShouldBe((0UL, "", "c3"));
    }

    [Fact]
    public async Task A_node_without_this_feature_returns_an_error()
    {
        await using var server = await ServerFixture.StartAsync(new WrappedNode(new FakeNode()), "127.0.0.1:0");
        using var client = new WireClient(server.Address);

        (await client.CallAsync(Dump, new DumpRequest())).Code.ShouldBe(12);
    }

    [Fact]
    public async Task A_node_that_does_not_answer_in_time_is_unavailable()
    {
        var node = new InspectableNode { Failure = new QuorumException(QuorumError.TimedOut, "its actors do not answer") };
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);

        (await client.CallAsync(Dump, new DumpRequest())).Code.ShouldBe(14);
    }

    private sealed class InspectableNode : FakeNode
    {
        public MemberId Vote { get; init; } = new(0xA1);

        public MemberId Follower { get; init; } = new(0xB2);

        public override Task<DebugReport> InspectAsync(CancellationToken cancellationToken = default) => Failure is { } failure
            ? throw failure
            : Task.FromResult(new DebugReport
            {
                Status = Status,
                Vote = Vote,
                FirstIndex = 3,
                LastTerm = 6,
                DurableIndex = 9,
                Followers = [new(Follower, 4, 6, IsProbing: true, CanVote: true, 2, TimeSpan.FromMilliseconds(15))],
                Peers = [new(new MemberId(0xB2), IsConnected: true)],
                Queues = [new("mailbox node", 5, null), new("requests pending", 6, 7)],
            });
    }
}
