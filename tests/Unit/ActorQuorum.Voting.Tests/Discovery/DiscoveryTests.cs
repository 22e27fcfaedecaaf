using System.Net;
using System.Net.Sockets;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using ActorQuorum.Voting.Discovery;

namespace ActorQuorum.Voting.Tests.Discovery;

/// <summary>Sends real datagrams on loopback.</summary>
[Trait("Row", "QC-1")]
public sealed class DiscoveryTests : IAsyncLifetime
{
    private const ulong Cluster = 7;
    private readonly IPEndPoint _target = new(IPAddress.Parse("127.255.255.255"), FreePort.Udp());
    private readonly List<PeerDiscovery> _started = [];

    private RecordingLoggers Lines { get; } = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var discovery in _started) await discovery.DisposeAsync();
    }

    [FactThat(Needs.LoopbackBroadcast)]
    public async Task Nodes_on_one_machine_share_the_port()
    {
        var found = new Dictionary<ulong, HashSet<ulong>>();
        ulong[] all = [1, 2, 3];
        var nodes = all.ToDictionary(id => id, id => Start(id, member => Add(found, id, member.Id.Value)));
        await Eventually.ShouldBeAsync(
            () =>
            {
                foreach (var node in nodes.Values) node.Announce();
                lock (found) return all.All(id => found.GetValueOrDefault(id)?.SetEquals(all.Where(other => other != id)) == true);
            },
            "each node has found the other two");
        nodes[1].Counters.Sent.ShouldBeGreaterThan(0);
        await Eventually.ShouldBeAsync(() => nodes[1].Counters.Received(AnnouncementVerdict.Own) > 0, "its own announcement is recognized");
    }

    [FactThat(Needs.LoopbackBroadcast)]
    [Trait("Row", "QC-14")]
    public async Task Invalid_datagrams_are_counted_and_ignored()
    {
        var found = new List<VotingMember>();
        var node = Start(1, member =>
        {
            lock (found) found.Add(member);
        });
        var good = AnnouncementCodec.Encode(Cluster, Member(2));
        using var sender = Sender();
        var random = new Random(1);
        var noise = new byte[300];
        random.NextBytes(noise);
        await Eventually.ShouldBeAsync(
            () =>
            {
                sender.SendTo(good.AsSpan(0, good.Length / 2), _target);
                sender.SendTo(noise, _target);
                sender.SendTo(AnnouncementCodec.Encode(Cluster + 1, Member(3)), _target);
                sender.SendTo(new byte[20_000], _target);
                sender.SendTo([], _target);
                sender.SendTo([0x08, 0x63, .. good.AsSpan(2)], _target);
                sender.SendTo(good, _target);
                var tally = node.Counters;
                lock (found)
                {
                    return found.Count > 0
                        && tally.Received(AnnouncementVerdict.Malformed) > 2 && tally.Received(AnnouncementVerdict.OtherCluster) > 0
                        && tally.Received(AnnouncementVerdict.TooLarge) > 0 && tally.Received(AnnouncementVerdict.OtherVersion) > 0;
                }
            },
            "every kind of datagram has been counted");
        lock (found) found.ShouldAllBe(member => member == Member(2));
        Lines.Warnings.Count(warning => warning.Contains("OtherVersion", StringComparison.Ordinal)).ShouldBe(1);
    }

    [FactThat(Needs.LoopbackBroadcast)]
    public async Task Excess_announcements_are_dropped_and_counted()
    {
        var found = 0;
        var node = Start(1, _ => Interlocked.Increment(ref found));
        using var sender = Sender();
        var id = 2UL;
        await Eventually.ShouldBeAsync(
            () =>
            {
                sender.SendTo(AnnouncementCodec.Encode(Cluster, Member(id++)), _target);
                return node.Counters.Dropped > 10;
            },
            "the excess announcements are dropped");
        found.ShouldBe(PeerDiscovery.MaxQueued);
        node.MarkHandled();
        await Eventually.ShouldBeAsync(
            () =>
            {
                sender.SendTo(AnnouncementCodec.Encode(Cluster, Member(id++)), _target);
                return found == PeerDiscovery.MaxQueued + 1;
            },
            "a new announcement is accepted once the queue has room");
    }

    [FactThat(Needs.LoopbackBroadcast)]
    public void The_error_for_a_port_in_use_suggests_another_port()
    {
        using var holder = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        holder.Bind(new IPEndPoint(IPAddress.Any, 0));
        var target = new IPEndPoint(_target.Address, ((IPEndPoint)holder.LocalEndPoint!).Port);
        var discovery = Make(1, target);
        Should.Throw<IOException>(() => discovery.Start(_ => { })).Message.ShouldContain("another broadcast port");
    }

    [FactThat(Needs.LoopbackBroadcast)]
    public async Task Nothing_is_sent_before_startup_or_after_disposal()
    {
        var senders = new List<ulong>();
        _ = Start(2, member =>
        {
            lock (senders) senders.Add(member.Id.Value);
        });
        var node = Make(1, _target);
        node.Announce();
        node.Start(_ => { });
        await node.DisposeAsync();
        node.Announce();
        var last = Start(3, _ => { });
        await Eventually.ShouldBeAsync(
            () =>
            {
                last.Announce();
                lock (senders) return senders.Count > 0;
            },
            "an announcement from a running node arrives");
        lock (senders) senders.ShouldAllBe(id => id == 3);
    }

    private static VotingMember Member(ulong id) => new(new MemberId(id), $"n{id}", "127.0.0.1", 1000, 1);

    private static void Add(Dictionary<ulong, HashSet<ulong>> found, ulong by, ulong id)
    {
        lock (found)
        {
            if (!found.TryGetValue(by, out var ids)) found[by] = ids = [];
            ids.Add(id);
        }
    }

    private static Socket Sender() => new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp) { EnableBroadcast = true };

    private PeerDiscovery Make(ulong id, IPEndPoint target)
    {
        var throttle = new LogThrottle(TimeProvider.System, TimeSpan.FromMinutes(10));
        var broadcast = new UdpBroadcast(target, TimeProvider.System, Lines, throttle);
        var discovery = new PeerDiscovery(broadcast, Cluster, Member(id), Lines, throttle);
        _started.Add(discovery);
        return discovery;
    }

    private PeerDiscovery Start(ulong id, Action<VotingMember> onFound)
    {
        var discovery = Make(id, _target);
        discovery.Start(onFound);
        return discovery;
    }
}
