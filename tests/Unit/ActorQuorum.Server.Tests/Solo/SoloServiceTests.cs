using ActorQuorum.Server.Solo.Wire;

namespace ActorQuorum.Server.Tests.Solo;

[Trait("Row", "CO-4")]
[Trait("Row", "CO-5")]
public sealed class SoloServiceTests
{
    private const ulong Cluster = 0xFEDC_BA98_7654_3210;
    private const ulong Member = 0xA1;

    [Theory]
    [InlineData("/actorquorum.v1.Solo/MakeSolo", "solo")]
    [InlineData("/actorquorum.v1.Solo/Reset", "reset")]
    public async Task The_response_contains_the_new_cluster_id(string path, string operation)
    {
        var node = new SoloNode();
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);

        var answer = (await client.CallAsync(path, new SoloRequest { ClusterId = Cluster, MemberId = Member })).Read(SoloResponse.Parser);

        node.Operations.ShouldBe([operation]);
        (answer.Header.ClusterId, answer.Header.MemberId, answer.Header.RaftTerm).ShouldBe((0xA10EUL, Member, 8UL));
    }

    [Theory]
    [InlineData(Cluster + 1, Member)]
    [InlineData(Cluster, Member + 1)]
    [InlineData(0, 0)]
    public async Task A_request_for_another_node_is_refused(ulong cluster, ulong member)
    {
        var node = new SoloNode();
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);

        var answer = await client.CallAsync("/actorquorum.v1.Solo/Reset", new SoloRequest { ClusterId = cluster, MemberId = member });

        (answer.Code, answer.Message!.Contains("this node is n1 (member a1) of cluster fedcba9876543210", StringComparison.Ordinal))
            .ShouldBe((9, true), answer.Message);
        node.Operations.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_node_without_this_feature_returns_an_error()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Client.CallAsync("/actorquorum.v1.Solo/MakeSolo", new SoloRequest { ClusterId = Cluster, MemberId = Member }))
            .Code.ShouldBe(12);
    }

    public static TheoryData<Exception, int> Failures => new()
    {
        { new InvalidOperationException("it stores nothing on disk"), 9 },
        { new QuorumException(QuorumError.ChangeInProgress, "it is being reset already"), 9 },
        { new QuorumException(QuorumError.Stopped, "it stops"), 14 },
        { new IOException("its disk is full"), 13 },
    };

    [Theory]
    [MemberData(nameof(Failures))]
    public async Task The_error_contains_the_reason_given_by_the_node(Exception failure, int code)
    {
        await using var server = await ServerFixture.StartAsync(new SoloNode { Failure = failure }, "127.0.0.1:0");
        using var client = new WireClient(server.Address);

        var answer = await client.CallAsync("/actorquorum.v1.Solo/MakeSolo", new SoloRequest { ClusterId = Cluster, MemberId = Member });

        (answer.Code, answer.Message).ShouldBe((code, $"actorquorum: {failure.Message}"));
    }

    /// <summary>A fake that records each operation, and then reports a new cluster id.</summary>
    private sealed class SoloNode() : WrappedNode(new FakeNode()), ISoloNode
    {
        public List<string> Operations { get; } = [];

        public Exception? Failure { get; init; }

        public override NodeStatus Status => Operations.Count == 0 ? base.Status : base.Status with { ClusterId = 0xA10E, Term = 8 };

        public Task SoloAsync(CancellationToken cancellationToken = default) => RecordAsync("solo");

        public Task ResetAsync(CancellationToken cancellationToken = default) => RecordAsync("reset");

        private Task RecordAsync(string operation)
        {
            if (Failure is { } failure)
            {
                return Task.FromException(failure);
            }

            Operations.Add(operation);
            return Task.CompletedTask;
        }
    }
}
