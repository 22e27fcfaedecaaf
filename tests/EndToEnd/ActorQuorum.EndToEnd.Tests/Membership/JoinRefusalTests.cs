using System.Net;
using System.Net.Sockets;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform;
using ActorQuorum.Server;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Membership;

/// <summary>A node that cannot join prints the reason in one line and creates no files.</summary>
[Trait("Row", "RN-6")]
public sealed class JoinRefusalTests : IAsyncLifetime
{
    private RealCluster Cluster { get; } = new(1);

    private RealNode Founder => Cluster.Nodes[0];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    public async Task Joining_through_an_unreachable_endpoint_fails()
    {
        var newcomer = Cluster.CreateNewcomer();
        await AssertJoinFailsAsync(newcomer, newcomer.ClientAddress, 3, $"n2 cannot join: cannot connect: {newcomer.ClientAddress}");
    }

    [Fact]
    public async Task A_node_joins_only_a_cluster_of_its_name_that_has_added_it_and_only_if_it_can_serve_clients()
    {
        await Cluster.StartAsync();
        var (newcomer, endpoint) = (Cluster.CreateNewcomer(), Founder.ClientAddress);
        await AssertJoinFailsAsync(
            newcomer, endpoint, 1,
            $"n2 ({newcomer.PeerAddress}) is not a member of this cluster yet (members n1). Add it first: "
            + $"aq member add {newcomer.MemberArgument}");
        await AssertJoinFailsAsync(Cluster.CreateNewcomer("another"), endpoint, 1, "does not have the configured name \"another\"");

        await Founder.ChangeMembersAsync("add", $"n2={newcomer.PeerAddress}");
        using (var otherProgram = new TcpListener(IPEndPoint.Parse(newcomer.ClientAddress)))
        {
            otherProgram.Start();
            await AssertJoinFailsAsync(newcomer, endpoint, 1, "is in use");
        }

        var file = Path.Combine(Cluster.Folder, "broken.pem");
        await File.WriteAllTextAsync(file, "not a certificate");
        await File.AppendAllTextAsync(newcomer.ConfigFile, $"actorquorum.server.tls {{ certificate = \"{file}\", key = \"{file}\" }}");
        await AssertJoinFailsAsync(newcomer, endpoint, 1, "broken.pem");
    }

    [Fact]
    public async Task A_node_cannot_join_a_cluster_at_a_higher_feature_level()
    {
        var (newcomer, address) = (Cluster.CreateNewcomer(), Cluster.CreateNewcomer().ClientAddress);
        await using var node = await QuorumNode.StartLocalAsync();
        await using var server = await EtcdServer.StartAsync(new NewerNode(node), address, new(), NullLoggerFactory.Instance, default);
        await AssertJoinFailsAsync(newcomer, address, 1, $"is at feature level {FeatureLevel.Current + 1}, but this release supports only");
    }

    [Fact]
    public async Task A_founder_cannot_join_another_cluster()
    {
        await using var other = new RealCluster(1);
        await Task.WhenAll(Cluster.StartAsync(), other.StartAsync());
        await Founder.KillAsync();
        var refused = await CliProcess.RunAsync("run", "-c", Founder.ConfigFile, "--join", other.Nodes[0].ClientAddress);
        refused.ExitCode.ShouldBe(1);
        refused.Errors.ShouldContain("n1 was added with the peer address");
        File.Exists(Path.Combine(Founder.DataDirectory, "joined")).ShouldBeFalse();

        Founder.Start();
        await Cluster.LeaderAsync();
    }

    [Theory]
    [InlineData("nowhere")]
    [InlineData("http://127.0.0.1:1/path")]
    public async Task An_invalid_join_address_is_rejected(string word)
    {
        var newcomer = Cluster.CreateNewcomer();
        var refused = await CliProcess.RunAsync("run", "-c", newcomer.ConfigFile, "--join", word);
        refused.ExitCode.ShouldBe(2);
        refused.Errors.ShouldContain($"'{word}' is not host:port");
    }

    private static async Task AssertJoinFailsAsync(RealNode newcomer, string endpoint, int exitCode, string expectedError)
    {
        var refused = await CliProcess.RunAsync("run", "-c", newcomer.ConfigFile, "--join", endpoint);
        refused.ExitCode.ShouldBe(exitCode, refused.ToString());
        refused.Errors.ShouldContain(expectedError);
        refused.Errors.Split('\n').Length.ShouldBe(1, refused.Errors);
        Directory.Exists(newcomer.DataDirectory).ShouldBeFalse();
    }

    private sealed class NewerNode(IQuorumNode node) : IQuorumNode
    {
        public NodeStatus Status => node.Status with { FeatureLevel = FeatureLevel.Current + 1 };

        public Task Completion => node.Completion;

        public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
            node.ProposeAsync(command, cancellationToken);

        public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
            node.QueryAsync(query, consistency, cancellationToken);
    }
}
