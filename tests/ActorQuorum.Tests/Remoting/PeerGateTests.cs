using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Tests.Remoting;

[Trait("Row", "RN-8")]
public class PeerGateTests
{
    private static readonly PeerOptions Self = new()
    {
        ClusterId = 0xC, Self = new MemberId(1), Incarnation = 0x11, Contact = new SenderContact("n1", "10.0.0.1", 7101, 0),
    };

    private static readonly MessageHeader Good = new(0xC, new MemberId(2), new MemberId(1), 0x22, 0x33)
    {
        Contact = new SenderContact("n2", "10.0.0.2", 7102, 0),
    };

    [Fact]
    public void A_member_is_accepted_with_and_without_contact_details()
    {
        PeerGate.Validate(Self, Good, isKnown: true).ShouldBeNull();
        PeerGate.Validate(Self, Good with { Contact = null }, isKnown: true).ShouldBeNull();
    }

    [Fact]
    public void Each_failed_check_mentions_the_setting_to_compare()
    {
        Refused(Good with { ClusterId = 0xD }, RefusalKind.Cluster).ShouldContain("Compare cluster.id");
        Refused(Good with { To = new MemberId(9) }, RefusalKind.WrongReceiver)
            .ShouldContain("not member 9. Compare the members' peer addresses");
        Refused(Good with { From = new MemberId(1) }, RefusalKind.SameMember).ShouldContain("compare node.name");
        Refused(Good with { Incarnation = 0 }, RefusalKind.Malformed).ShouldContain("no incarnation");

        static string Refused(MessageHeader header, RefusalKind reason) => Validate(Self, header, reason, isKnown: true);
    }

    [Theory]
    [InlineData(1, "n1 reads versions 2 to 3 of the peer protocol, but n2 at 10.0.0.2:7102 uses version 1. Upgrade that node.")]
    [InlineData(2, null)]
    [InlineData(3, null)]
    [InlineData(4, "n1 reads versions 2 to 3 of the peer protocol, but n2 at 10.0.0.2:7102 uses version 4. Upgrade n1.")]
    public void A_range_of_protocol_versions_is_accepted(uint version, string? refusal) =>
        (PeerGate.Validate(Self, Good with { ProtocolVersion = version }, isKnown: true)?.Text).ShouldBe(refusal);

    [Fact]
    public void A_member_is_refused_once_the_cluster_is_above_its_level()
    {
        var older = Good with { SupportedLevel = 1 };
        PeerGate.Validate(Self, older, isKnown: true).ShouldBeNull();
        PeerGate.Validate(Self with { ClusterLevel = () => 2 }, Good with { SupportedLevel = 3 }, isKnown: true).ShouldBeNull();
        Validate(Self with { ClusterLevel = () => 2 }, older, RefusalKind.FeatureLevel, isKnown: true)
            .ShouldBe("the cluster is at feature level 2, but n2 at 10.0.0.2:7102 supports only level 1. Upgrade that node.");
    }

    [Fact]
    public void A_header_without_a_level_reports_level_1()
    {
        var bytes = MessageEncoding.EncodeHeader(Good with { SupportedLevel = 0 });
        MessageEncoding.DecodeHeader(bytes, out _).SupportedLevel.ShouldBe(1);
    }

    [Fact]
    public void Both_sides_explain_how_a_member_with_a_new_id_rejoins()
    {
        Validate(Self, Good with { To = new MemberId(9) }, RefusalKind.WrongReceiver).ShouldContain("`aq reset`, and start it with --join");
        Validate(Self, Good, RefusalKind.NotAMember).ShouldContain("`aq reset`, and start it with --join");
    }

    [Fact]
    public void An_unknown_node_is_accepted_only_when_allowed()
    {
        var isAllowed = false;
        var self = Self with { AcceptsUnknownPeers = () => isAllowed };
        Validate(Self, Good, RefusalKind.NotAMember).ShouldContain("compare cluster.members");
        Validate(self, Good, RefusalKind.NotAMember);
        isAllowed = true;
        PeerGate.Validate(self, Good, isKnown: false).ShouldBeNull();
    }

    [Fact]
    public void An_unknown_node_must_send_its_address()
    {
        var self = Self with { AcceptsUnknownPeers = () => true };
        Validate(self, Good with { Contact = null }, RefusalKind.NoContact);
        Validate(self, Good with { Contact = Good.Contact! with { Host = "a host" } }, RefusalKind.Malformed)
            .ShouldContain("address is invalid");
        Validate(self, Good with { Contact = Good.Contact! with { Host = "" } }, RefusalKind.Malformed);
        Validate(self, Good with { Contact = Good.Contact! with { Port = 70_000 } }, RefusalKind.Malformed);
        Validate(self, Good with { From = MemberId.None }, RefusalKind.NotAMember);
    }

    [Fact]
    [Trait("Row", "QC-1")]
    public void In_the_constant_election_an_unknown_node_also_sends_its_start_time()
    {
        var self = Self with { AcceptsUnknownPeers = () => true, Contact = Self.Contact with { BirthMs = 5 } };
        Validate(self, Good, RefusalKind.Malformed);
        PeerGate.Validate(self, Good with { Contact = Good.Contact! with { BirthMs = 6 } }, isKnown: false).ShouldBeNull();
    }

    [Fact]
    public void A_name_from_another_node_cannot_forge_a_log_line() =>
        Validate(
                Self, Good with { ClusterId = 1, Contact = Good.Contact! with { Name = "a\nb" + new string('x', 1000) } },
                RefusalKind.Cluster)
            .ShouldSatisfyAllConditions(text => text.ShouldContain("a?bx"), text => text.Length.ShouldBeLessThan(800));

    private static string Validate(PeerOptions self, MessageHeader header, RefusalKind reason, bool isKnown = false)
    {
        var rejection = PeerGate.Validate(self, header, isKnown).ShouldNotBeNull();
        rejection.Reason.ShouldBe(reason);
        return rejection.Text;
    }
}
