using System.Net;
using System.Net.Sockets;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Hosting;
using ActorQuorum.Voting.Discovery;

namespace ActorQuorum.Voting.Tests.Nodes;

/// <summary>Peers that announce themselves but never respond must not delay an election.</summary>
[Trait("Row", "QC-7")]
public sealed class BadNeighbourTests : IAsyncLifetime
{
    private readonly VotingNetwork _network = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _network.StopAsync();

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    public async Task A_node_that_never_answers_does_not_delay_the_election()
    {
        using var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        silent.Listen();
        await ElectWithFakePeerAsync(((IPEndPoint)silent.LocalEndPoint!).Port);
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    public async Task A_node_that_never_votes_does_not_delay_the_election()
    {
        using var listening = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listening.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listening.Listen();
        var port = ((IPEndPoint)listening.LocalEndPoint!).Port;
        var withoutActors = NodeSystem.Create(
            new() { Address = new("127.0.0.1", port), ListeningSocket = listening, Loggers = new RecordingLoggers() });
        await ElectWithFakePeerAsync(port);
        await withoutActors.Terminate();
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Length", "medium")]
    public async Task An_announced_address_without_a_listener_does_not_delay_the_election()
    {
        using var closedPort = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closedPort.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await ElectWithFakePeerAsync(((IPEndPoint)closedPort.LocalEndPoint!).Port);
    }

    /// <summary>Has three nodes elect a master while a fake peer on the given port is announced repeatedly.</summary>
    private async Task ElectWithFakePeerAsync(int port)
    {
        var ghost = AnnouncementCodec.Encode(
            VotingStartup.GetClusterId("test"), new VotingMember(new MemberId(666), "ghost", "127.0.0.1", port, 1));
        using var sender = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp) { EnableBroadcast = true };
        var target = new IPEndPoint(IPAddress.Parse("127.255.255.255"), _network.BroadcastPort);
        var nodes = new List<VotingNode>();
        foreach (var name in new[] { "A", "B", "C" }) nodes.Add(await _network.StartAsync(name));
        await VotingNetwork.UntilAsync(
            () =>
            {
                sender.SendTo(ghost, target);
                return nodes[0].Status.Role == VotingRole.Master && nodes.All(node => node.Status is { Master: "A", Connected.Count: 2 });
            },
            "the three nodes elect a master");
        nodes.ShouldAllBe(node => !node.Status.Connected.Contains("ghost"));
        var left = nodes[0].LeaveAsync();
        await left.WaitAsync(Eventually.Deadline);
        await VotingNetwork.UntilMasterAsync(nodes[1], nodes[2]);
    }
}
