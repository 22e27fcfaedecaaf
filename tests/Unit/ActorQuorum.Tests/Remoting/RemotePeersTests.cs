using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Tests.ActorSystems;
using Akka.Actor;
using Akka.Remote;

namespace ActorQuorum.Tests.Remoting;

/// <summary>Two actor systems on loopback.</summary>
[Trait("Row", "RN-8")]
public sealed class RemotePeersTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly NodeSystems _systems = new();

    [Fact]
    public async Task Each_message_reaches_the_right_actor()
    {
        var (one, two) = (new TestMember(_systems, 1), new TestMember(_systems, 2));
        await one.ConnectAsync(two);
        var heartbeat = one.Heartbeat(two);
        one.Peers.Send(heartbeat).ShouldBeTrue();
        one.Peers.Send(two.Id, new SnapshotOffer(1, 1, 1, 1, 1)).ShouldBeTrue();
        one.Peers.Send(two.Id, new ProcessorsRequest(7)).ShouldBeTrue();
        await two.ShouldReceiveAsync(m => m is Received(var raft) && raft == heartbeat, "the heartbeat arrives");
        await two.ShouldReceiveAsync(m => m is FromPeer(var from, SnapshotOffer) && from == one.Id, "the offer arrives");
        await two.ShouldReceiveAsync(m => m is FromPeer(var from, ProcessorsRequest(7)) && from == one.Id, "the request arrives");
        one.Refused.ShouldBe(0);
        ShouldNotWarn(two);
        two.Messages.OfType<IFromWire>().Select(m => m.SizeBytes > 0).ShouldBe([true, true, true]);
        one.Infos.ShouldHaveSingleItem().ShouldContain($"Connected to member n2 at 127.0.0.1:{two.Port}");
    }

    [Fact]
    public async Task The_previous_release_is_accepted_until_the_level_has_risen()
    {
        const int NextLevel = FeatureLevel.Previous + 1;
        var level = FeatureLevel.Previous;
        var newer = new TestMember(
            _systems, 1, change: options => options with { SupportedLevel = NextLevel, GetClusterLevel = () => Volatile.Read(ref level) });
        var older = new TestMember(_systems, 2, change: options => options with { SupportedLevel = FeatureLevel.Previous });
        newer.Peers.GetSupportedLevel(older.Id).ShouldBeNull();
        await newer.ConnectAsync(older);
        newer.Peers.Send(newer.Heartbeat(older));
        older.Peers.Send(older.Heartbeat(newer));
        foreach (var member in new[] { newer, older }) await member.ShouldReceiveAsync(m => m is Received, "the heartbeat arrives");
        (newer.Peers.GetSupportedLevel(older.Id), older.Peers.GetSupportedLevel(newer.Id))
            .ShouldBe((FeatureLevel.Previous, NextLevel));

        Volatile.Write(ref level, NextLevel);
        older.Peers.Send(older.Heartbeat(newer, round: 2));

        await Eventually.ShouldBeAsync(() => newer.Warnings.Any(line => line.Contains("supports only level 12")), "n1 refuses n2");
        newer.Messages.Concat(older.Messages).OfType<Received>().Count().ShouldBe(2);
        await older.StopAsync();
        await Eventually.ShouldBeAsync(() => newer.Peers.GetSupportedLevel(older.Id) is null, "the level of a lost member is unknown");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Members_reconnect_after_Akka_has_quarantined_a_running_process()
    {
        var (one, two) = (new TestMember(_systems, 1), new TestMember(_systems, 2));
        await one.ConnectAsync(two);

        ((IRemoteActorRefProvider)((ExtendedActorSystem)one.System).Provider)
            .Quarantine(((ExtendedActorSystem)two.System).Provider.DefaultAddress, AddressUidExtension.Uid(two.System));

        await one.ShouldReceiveAsync(m => m is PeerLost, "the loss is reported");
        await Eventually.ShouldBeAsync(() => Reaches(one, two) && Reaches(two, one), "heartbeats arrive in both directions");

        static bool Reaches(TestMember from, TestMember to)
        {
            from.Peers.Send(from.Heartbeat(to));
            return to.Messages.OfType<Received>().Any();
        }
    }

    [Fact]
    public async Task Members_reconnect_after_a_lost_connection()
    {
        var (one, two) = (new TestMember(_systems, 1), new TestMember(_systems, 2, FreePort.Tcp()));
        await one.ConnectAsync(two);
        await two.StopAsync();
        await one.ShouldReceiveAsync(m => m is PeerLost(var peer) && peer == two.Id, "the loss is reported");
        one.Peers.Send(two.Id, new Forward(1, RequestKind.Command, default, TimeSpan.Zero)).ShouldBeFalse();
        one.Warnings.ShouldHaveSingleItem().ShouldContain("The connection to member n2");

        var restarted = new TestMember(_systems, 2, two.Port);
        restarted.Peers.Connect(one.Id, one.Address);
        await Eventually.ShouldBeAsync(
            () => one.IsConnectedTo(restarted) && restarted.IsConnectedTo(one), "the members are connected again");
        one.Peers.Send(restarted.Id, new Forward(1, RequestKind.Command, default, TimeSpan.Zero)).ShouldBeTrue();
        await restarted.ShouldReceiveAsync(m => m is FromPeer(_, Forward), "the request arrives");
        one.Warnings.Count.ShouldBe(1);
        one.Infos.Count.ShouldBe(2);
        ShouldNotWarn(two);
    }

    [Fact]
    public async Task A_request_is_not_sent_without_a_connection()
    {
        var (one, two) = (new TestMember(_systems, 1), new TestMember(_systems, 2));
        var request = new Forward(1, RequestKind.Command, default, TimeSpan.Zero);
        one.Peers.Send(two.Id, request).ShouldBeFalse();
        one.Peers.Send(one.Heartbeat(two)).ShouldBeFalse();
        await one.ConnectAsync(two);
        one.Peers.Send(two.Id, request).ShouldBeTrue();
        one.Peers.Disconnect(two.Id);
        one.Peers.Send(two.Id, request).ShouldBeFalse();
        await one.ShouldReceiveAsync(m => m is PeerLost, "the disconnected member is reported as lost");
        ShouldNotWarn(one);
    }

    [Fact]
    public async Task A_message_over_the_frame_size_is_not_sent()
    {
        var (one, two) = (new TestMember(_systems, 1), new TestMember(_systems, 2));
        await one.ConnectAsync(two);
        one.Peers.Send(two.Id, new Forward(1, RequestKind.Command, new byte[(1 << 20) - 20], TimeSpan.Zero)).ShouldBeTrue();
        await two.ShouldReceiveAsync(m => m is FromPeer(_, Forward), "the largest message arrives");
        one.Peers.Send(two.Id, new Forward(2, RequestKind.Command, new byte[1 << 20], TimeSpan.Zero)).ShouldBeFalse();
        one.Warnings.ShouldHaveSingleItem().ShouldContain("A Forward to member n2 was not sent");
    }

    [Fact]
    public async Task Messages_from_another_cluster_are_refused_and_logged()
    {
        var one = new TestMember(_systems, 1);
        var two = new TestMember(_systems, 2, change: options => options with { ClusterId = 0xD });
        one.Peers.Connect(two.Id, two.Address);
        two.Peers.Connect(one.Id, one.Address);
        two.Peers.Send(two.Heartbeat(one)).ShouldBeTrue();
        await Eventually.ShouldBeAsync(() => one.Refused > 0, "the heartbeat is refused");
        one.Warnings[0].ShouldContain("n2 at 127.0.0.1");
        one.Messages.ShouldAllBe(m => m == IgnoredMessage.Instance || m is FromForeignNode);
    }

    [Fact]
    public async Task An_unknown_node_is_reported_and_can_be_answered()
    {
        var one = new TestMember(_systems, 1, change: options => options with { AcceptsUnknownPeers = () => true });
        var two = new TestMember(_systems, 2);
        two.Peers.Connect(one.Id, one.Address);
        two.Peers.Send(two.Heartbeat(one)).ShouldBeTrue();
        await one.ShouldReceiveAsync(
            m => m is UnknownPeerConnected(var peer, var address) && peer == two.Id && address == two.Address,
            "the unknown node is reported");
        one.Peers.Send(one.Heartbeat(two)).ShouldBeTrue();
        await two.ShouldReceiveAsync(m => m is Received(Heartbeat), "the answer arrives");
        one.Messages.Count(m => m is UnknownPeerConnected).ShouldBe(1);
    }

    /// <summary>An unknown node may never come back, so dialing it could go on forever.</summary>
    [Fact]
    public async Task An_unknown_node_is_not_dialed()
    {
        var one = new TestMember(_systems, 1, change: options => options with { AcceptsUnknownPeers = () => true });
        var (unknown, third, fourth) = (new TestMember(_systems, 2), new TestMember(_systems, 3), new TestMember(_systems, 4));
        unknown.Peers.Connect(one.Id, one.Address);
        unknown.Peers.Send(unknown.Heartbeat(one));
        await one.ShouldReceiveAsync(m => m is UnknownPeerConnected, "the unknown node is reported");

        // Adding a member triggers a connection attempt to every disconnected member.
        await one.ConnectAsync(third);
        await one.ConnectAsync(fourth);
        one.IsConnectedTo(unknown).ShouldBeFalse();
        one.Peers.Connect(unknown.Id, unknown.Address);
        await Eventually.ShouldBeAsync(() => one.IsConnectedTo(unknown), "the node is dialed once it is a member");
    }

    [Fact]
    public async Task A_restarted_peer_is_reported_as_lost()
    {
        var (one, two) = (new TestMember(_systems, 1), new TestMember(_systems, 2));
        await one.ConnectAsync(two);
        two.Peers.Send(two.Heartbeat(one));
        await one.ShouldReceiveAsync(m => m is Received, "the heartbeat arrives");
        one.Messages.ShouldNotContain(m => m is PeerLost);
        one.Peers.Accept(new MessageHeader(0xC, two.Id, one.Id, 2, Process: 78)).ShouldBeTrue();
        await one.ShouldReceiveAsync(m => m is PeerLost(var peer) && peer == two.Id, "the former process is reported as lost");
    }

    /// <summary>By default, Akka.Remote accepts only messages addressed to the host name that the receiver is configured with.</summary>
    [Theory]
    [InlineData("localhost", "127.0.0.1")]
    [InlineData("127.0.0.1", "localhost")]
    public async Task A_member_can_be_dialed_by_a_host_name_other_than_its_configured_one(string host, string dialedHost)
    {
        var (one, two) = (new TestMember(_systems, 1), new TestMember(_systems, 2, host: host, dialedHost: dialedHost));
        await one.ConnectAsync(two);
        one.Peers.Send(one.Heartbeat(two)).ShouldBeTrue();
        one.Peers.Send(two.Id, new SnapshotOffer(1, 1, 1, 1, 1)).ShouldBeTrue();
        one.Peers.Send(two.Id, new ProcessorsRequest(7)).ShouldBeTrue();
        two.Peers.Send(two.Heartbeat(one)).ShouldBeTrue();
        await two.ShouldReceiveAsync(m => m is Received(Heartbeat), "the heartbeat arrives");
        await two.ShouldReceiveAsync(m => m is FromPeer(_, SnapshotOffer), "the offer arrives");
        await two.ShouldReceiveAsync(m => m is FromPeer(_, ProcessorsRequest), "the request arrives");
        await one.ShouldReceiveAsync(m => m is Received(Heartbeat), "the answer arrives");
    }

    [SkippableFact]
    public async Task Members_with_IPv6_addresses_connect()
    {
        Skip.IfNot(SocketTransportTests.HasIPv6, "IPv6 is not available.");
        var (one, two) = (new TestMember(_systems, 1, host: "::1"), new TestMember(_systems, 2, host: "::1"));
        await one.ConnectAsync(two);
        one.Peers.Send(one.Heartbeat(two)).ShouldBeTrue();
        await two.ShouldReceiveAsync(m => m is Received, "the heartbeat arrives");
        one.Infos.ShouldHaveSingleItem().ShouldContain($"Connected to member n2 at [::1]:{two.Port}.");
    }

    /// <summary>Sending must fail, so that ProcessorAvailability does not wait for a member that is down.</summary>
    [Fact]
    public void Requests_are_not_sent_to_a_member_that_is_down()
    {
        var one = new TestMember(_systems, 1);
        var two = new MemberId(2);
        one.Peers.Connect(two, new("n2", Loopback.FreeAddress()));
        one.Peers.Send(two, new Forward(1, RequestKind.Command, default, TimeSpan.Zero)).ShouldBeFalse();
        one.Peers.Send(two, new ProcessorsRequest(1)).ShouldBeFalse();
    }

    [Fact]
    public void An_unknown_peer_with_many_ids_causes_one_log_line()
    {
        var one = new TestMember(_systems, 1, change: options => options with { WarningPeriod = TimeSpan.FromHours(1) });
        for (var id = 2UL; id < 20; id++) one.Peers.Accept(new MessageHeader(0xC, new(id), one.Id, 2, Process: 78)).ShouldBeFalse();
        one.Warnings.ShouldHaveSingleItem().ShouldContain("(NotAMember)");
    }

    /// <summary>A leaderless node replies to unknown peers, so each unknown peer costs memory and a connection.</summary>
    [Fact]
    public void Only_a_few_of_ten_thousand_unknown_peers_are_remembered()
    {
        const int limit = 64;
        var one = new TestMember(
            _systems, 1, change: options => options with { AcceptsUnknownPeers = () => true, UnknownPeerLimit = limit });
        for (var id = 2UL; id < 10_002; id++)
            one.Peers.Accept(new MessageHeader(0xC, new(id), one.Id, 2, Process: 78) { Contact = new("stranger", "127.0.0.1", 1, 0) })
                .ShouldBeTrue();
        one.Peers.PeerCount.ShouldBe(limit);
    }

    [Fact]
    public async Task The_connection_to_a_removed_member_is_closed()
    {
        var (one, two) = (new TestMember(_systems, 1), new TestMember(_systems, 2));
        await one.ConnectAsync(two);
        one.Peers.Send(one.Heartbeat(two)).ShouldBeTrue();
        await two.ShouldReceiveAsync(m => m is Received, "the connection has a reader");
        one.Peers.Send(one.Heartbeat(two, round: 2)).ShouldBeTrue();

        one.Peers.Disconnect(two.Id);

        await Eventually.ShouldBeAsync(() => two.Messages.Count(m => m is Received) == 2, "the last message arrives");
        await two.ShouldReceiveAsync(m => m is PeerLost(var peer) && peer == one.Id, "the connection is closed");
    }

    /// <summary>The last message of a node in a broadcast election is a goodbye.</summary>
    [Fact]
    [Trait("Row", "QC-6")]
    public async Task Messages_sent_just_before_a_stop_arrive()
    {
        var one = new TestMember(_systems, 1, akka: "akka.remote { flush-wait-on-shutdown = 30s, shutdown-timeout = 40s }");
        var two = new TestMember(_systems, 2, akka: NodeSystems.NoHeartbeats);
        await one.ConnectAsync(two);

        // Akka drops what a connection has received if it closes before it has a reader.
        one.Peers.Send(one.Heartbeat(two)).ShouldBeTrue();
        await two.ShouldReceiveAsync(m => m is Received, "the connection has a reader");
        for (var i = 2; i <= 100; i++) one.Peers.Send(one.Heartbeat(two, i)).ShouldBeTrue();
        await one.StopAsync();
        one.Peers.Send(one.Heartbeat(two)).ShouldBeFalse();
        await Eventually.ShouldBeAsync(() => two.Messages.Count(m => m is Received) == 100, "all messages arrive");
    }

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public ValueTask DisposeAsync() => _systems.DisposeAsync();

    /// <summary>A member's first messages can arrive before it is added, or after it is removed. They are rightly refused then.</summary>
    private static void ShouldNotWarn(TestMember member) => member.Warnings.Where(line => !line.Contains("(NotAMember)")).ShouldBeEmpty();
}
