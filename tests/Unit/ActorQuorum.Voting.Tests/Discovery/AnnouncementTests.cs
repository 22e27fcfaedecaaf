using System.Net;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Voting.Discovery;
using FsCheck;
using FsCheck.Fluent;
using Google.Protobuf;
using Wire = ActorQuorum.Remoting.Wire;

namespace ActorQuorum.Voting.Tests.Discovery;

[Trait("Row", "QC-1")]
public sealed class AnnouncementTests
{
    private const ulong Cluster = 0xC1;
    private static readonly MemberId Self = new(99);
    private static readonly IPAddress Source = IPAddress.Parse("192.0.2.7");
    private static readonly Config Runs = Config.QuickThrowOnFailure.WithMaxTest(500).WithReplay(2026, 11);

    [Fact]
    public void An_announcement_with_any_name_fits_one_datagram_and_can_be_read_back() =>
        Check.One(Runs, Prop.ForAll(Members.ToArbitrary(), member =>
        {
            var bytes = AnnouncementCodec.Encode(Cluster, member);
            return bytes.Length <= AnnouncementCodec.LimitBytes
                && AnnouncementCodec.Decode(bytes, Source, Cluster, Self, out var decoded) == AnnouncementVerdict.Taken
                && decoded == member;
        }));

    [Fact]
    public void A_truncated_announcement_is_refused()
    {
        var whole = AnnouncementCodec.Encode(Cluster, Member("node"));
        for (var length = 0; length < whole.Length; length++)
        {
            Verdict(whole.AsSpan(0, length)).ShouldBe(AnnouncementVerdict.Malformed, $"{length} of {whole.Length} bytes");
        }
    }

    [Fact]
    public void Random_bytes_are_refused_without_an_exception() =>
        Check.One(Runs, Prop.ForAll(ArbMap.Default.ArbFor<byte[]>(), bytes => Verdict(bytes) != AnnouncementVerdict.Taken));

    [Fact]
    public void A_damaged_announcement_causes_no_exception()
    {
        var damaged =
            from member in Members
            let bytes = AnnouncementCodec.Encode(Cluster, member)
            from at in Gen.Choose(0, bytes.Length - 1)
            from value in Gen.Choose(0, 255)
            select bytes.Select((b, i) => i == at ? (byte)value : b).ToArray();
        Check.One(Runs, Prop.ForAll(damaged.ToArbitrary(), bytes => Enum.IsDefined(Verdict(bytes))));
    }

    [Fact]
    public void A_huge_announcement_is_refused_before_it_is_decoded()
    {
        // Pad with unknown protobuf fields, so that the announcement stays valid except for its size.
        var announcement = ToWire(Member("node"));
        var padding = new byte[AnnouncementCodec.LimitBytes];
        byte[] huge = [.. announcement.ToByteArray(), 0xFA, 0x01, 0x80, 0x08, .. padding.AsSpan(0, 1024)];
        Verdict(huge).ShouldBe(AnnouncementVerdict.Taken);
        byte[] over = [.. huge, 0xFA, 0x01, 0x80, 0x08, .. padding.AsSpan(0, 1024)];
        Verdict(over).ShouldBe(AnnouncementVerdict.TooLarge);
    }

    [Fact]
    public void A_node_ignores_its_own_announcements_and_those_from_other_clusters_or_versions()
    {
        Verdict(AnnouncementCodec.Encode(0xC2, Member("node"))).ShouldBe(AnnouncementVerdict.OtherCluster);
        Verdict(AnnouncementCodec.Encode(Cluster, Member("node") with { Id = Self })).ShouldBe(AnnouncementVerdict.Own);
        var other = ToWire(Member("node"));
        other.ProtocolVersion = PeerProtocol.Newest + 1;
        Verdict(other.ToByteArray()).ShouldBe(AnnouncementVerdict.OtherVersion);
        other.ClusterId++;
        Verdict(other.ToByteArray()).ShouldBe(AnnouncementVerdict.OtherCluster);
    }

    [Fact]
    public void A_name_that_is_too_long_or_contains_control_characters_is_rejected()
    {
        Verdict(AnnouncementCodec.Encode(Cluster, Member(new string('x', VotingOptions.MaxNameLength))))
            .ShouldBe(AnnouncementVerdict.Taken);
        Verdict(AnnouncementCodec.Encode(Cluster, Member(new string('x', VotingOptions.MaxNameLength + 1))))
            .ShouldBe(AnnouncementVerdict.Malformed);
        Verdict(AnnouncementCodec.Encode(Cluster, Member(string.Empty))).ShouldBe(AnnouncementVerdict.Malformed);
        Verdict(AnnouncementCodec.Encode(Cluster, Member("a\tb"))).ShouldBe(AnnouncementVerdict.Malformed);
    }

    [Theory]
    [InlineData("10.1.2.3", nameof(AnnouncementVerdict.Taken))]
    [InlineData("a-host.example", nameof(AnnouncementVerdict.Taken))]
    [InlineData("", nameof(AnnouncementVerdict.Unreachable))]
    [InlineData("0.0.0.0", nameof(AnnouncementVerdict.Unreachable))]
    [InlineData("::", nameof(AnnouncementVerdict.Unreachable))]
    [InlineData("127.0.0.1", nameof(AnnouncementVerdict.Unreachable))]
    public void A_node_that_can_only_be_reached_on_its_own_machine_is_ignored(string host, string verdict) =>
        Verdict(AnnouncementCodec.Encode(Cluster, Member("node") with { Host = host })).ToString().ShouldBe(verdict);

    [Fact]
    public void Nodes_on_one_machine_find_each_other_by_the_loopback_address()
    {
        var bytes = AnnouncementCodec.Encode(Cluster, Member("node") with { Host = "127.0.0.1" });
        AnnouncementCodec.Decode(bytes, IPAddress.Parse("127.0.0.9"), Cluster, Self, out _).ShouldBe(AnnouncementVerdict.Taken);
    }

    [FactThat(Needs.LoopbackBroadcast)]
    public void A_node_advertises_the_address_of_its_outgoing_interface()
    {
        ReachableAddress.FindLocalAddress(IPAddress.Parse("127.255.255.255")).ShouldBe(IPAddress.Loopback);
        ReachableAddress.IsUnspecified(ReachableAddress.FindLocalAddress(IPAddress.Broadcast)).ShouldBeFalse();
    }

    private static Gen<VotingMember> Members =>
        from id in Gen.Choose(1, int.MaxValue)
        from name in Gen.Elements(
            "a", "Knoten größer", "узел-7", "نود", new string('ノ', VotingOptions.MaxNameLength),
            string.Concat(Enumerable.Repeat("🙂", 150)))
        from host in Gen.Elements("10.0.0.1", "fe80::1%eth0", "a-host.example", new string('h', HostAndPort.HostLimitBytes))
        from port in Gen.Choose(1, ushort.MaxValue)
        select new VotingMember(new((ulong)id + Self.Value), name, host, port, id);

    private static VotingMember Member(string name) => new(new MemberId(5), name, "10.0.0.5", 7, 1234);

    private static AnnouncementVerdict Verdict(ReadOnlySpan<byte> datagram) =>
        AnnouncementCodec.Decode(datagram, Source, Cluster, Self, out _);

    private static Wire.Announcement ToWire(VotingMember m) => new()
    {
        ProtocolVersion = PeerProtocol.Oldest, ClusterId = Cluster,
        Id = m.Id.Value, Name = m.Name, Host = m.Host, Port = (uint)m.Port, BirthMs = (ulong)m.BirthMs,
    };
}
