using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Tests.Remoting;

[Trait("Row", "RN-8")]
public class PeerMessageValidatorTests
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
        PeerMessageValidator.Validate(Self, Good, isKnown: true).ShouldBeNull();
        PeerMessageValidator.Validate(Self, Good with { Contact = null }, isKnown: true).ShouldBeNull();
    }

    [Fact]
    public void Each_failed_check_mentions_the_setting_to_compare()
    {
        Refused(Good with { ClusterId = 0xD }, PeerRejectionKind.Cluster).ShouldContain("Compare cluster.id");
        Refused(Good with { To = new MemberId(9) }, PeerRejectionKind.WrongReceiver)
            .ShouldContain("not member 9. Compare the members' peer addresses");
        Refused(Good with { From = new MemberId(1) }, PeerRejectionKind.SameMember).ShouldContain("compare node.name");
        Refused(Good with { Incarnation = 0 }, PeerRejectionKind.Malformed).ShouldContain("no incarnation");

        static string Refused(MessageHeader header, PeerRejectionKind reason) => Validate(Self, header, reason, isKnown: true);
    }

    [Theory]
    [InlineData(2, "n1 uses version 3 of the peer protocol, but n2 at 10.0.0.2:7102 uses version 2. Upgrade that node.")]
    [InlineData(3, null)]
    [InlineData(4, "n1 uses version 3 of the peer protocol, but n2 at 10.0.0.2:7102 uses version 4. Upgrade n1.")]
    public void Only_a_readable_protocol_version_is_accepted(uint version, string? refusal) =>
        (PeerMessageValidator.Validate(Self, Good with { ProtocolVersion = version }, isKnown: true)?.Text).ShouldBe(refusal);

    [Fact]
    public void A_member_is_refused_once_the_cluster_is_above_its_level()
    {
        var older = Good with { SupportedLevel = FeatureLevel.Previous };
        PeerMessageValidator.Validate(Self with { GetClusterLevel = () => FeatureLevel.Previous }, older, isKnown: true).ShouldBeNull();
        Validate(Self with { GetClusterLevel = () => FeatureLevel.Previous + 1 }, older, PeerRejectionKind.FeatureLevel, isKnown: true)
            .ShouldBe("the cluster is at feature level 13, but n2 at 10.0.0.2:7102 supports only level 12. Upgrade that node.");
    }

    [Fact]
    public void A_release_before_the_previous_one_is_rejected_at_any_level() =>
        Validate(Self, Good with { SupportedLevel = FeatureLevel.Previous - 1 }, PeerRejectionKind.FeatureLevel, isKnown: true).ShouldBe(
            "n2 at 10.0.0.2:7102 runs a release that is too old to run beside n1: it supports only feature level 11, and needs 12. "
            + "Stop all members, and start them all with the newer release (docs/operate/upgrade.md).");

    [Fact]
    public void A_header_without_a_level_reports_level_1()
    {
        var bytes = MessageEncoding.EncodeHeader(Good with { SupportedLevel = 0 });
        MessageEncoding.DecodeHeader(bytes, out _).SupportedLevel.ShouldBe(1);
    }

    [Fact]
    public void Both_sides_explain_how_a_member_with_a_new_id_rejoins()
    {
        Validate(Self, Good with { To = new MemberId(9) }, PeerRejectionKind.WrongReceiver)
            .ShouldContain("`aq reset`, and start it with --join");
        Validate(Self, Good, PeerRejectionKind.NotAMember).ShouldContain("`aq reset`, and start it with --join");
    }

    [Fact]
    public void An_unknown_node_is_accepted_only_when_allowed()
    {
        var isAllowed = false;
        var self = Self with { AcceptsUnknownPeers = () => isAllowed };
        Validate(Self, Good, PeerRejectionKind.NotAMember).ShouldContain("compare cluster.members");
        Validate(self, Good, PeerRejectionKind.NotAMember);
        isAllowed = true;
        PeerMessageValidator.Validate(self, Good, isKnown: false).ShouldBeNull();
    }

    [Fact]
    public void An_unknown_node_must_send_its_address()
    {
        var self = Self with { AcceptsUnknownPeers = () => true };
        Validate(self, Good with { Contact = null }, PeerRejectionKind.NoContact);
        Validate(self, Good with { Contact = Good.Contact! with { Host = "a host" } }, PeerRejectionKind.Malformed)
            .ShouldContain("address is invalid");
        Validate(self, Good with { Contact = Good.Contact! with { Host = "" } }, PeerRejectionKind.Malformed);
        Validate(self, Good with { Contact = Good.Contact! with { Port = 70_000 } }, PeerRejectionKind.Malformed);
        Validate(self, Good with { From = MemberId.None }, PeerRejectionKind.NotAMember);
    }

    [Fact]
    [Trait("Row", "QC-1")]
    public void In_the_constant_election_an_unknown_node_also_sends_its_start_time()
    {
        var self = Self with { AcceptsUnknownPeers = () => true, Contact = Self.Contact with { BirthMs = 5 } };
        Validate(self, Good, PeerRejectionKind.Malformed);
        PeerMessageValidator.Validate(self, Good with { Contact = Good.Contact! with { BirthMs = 6 } }, isKnown: false).ShouldBeNull();
    }

    [Fact]
    public void A_name_from_another_node_cannot_forge_a_log_line() =>
        Validate(
                Self, Good with { ClusterId = 1, Contact = Good.Contact! with { Name = "a\nb" + new string('x', 1000) } },
                PeerRejectionKind.Cluster)
            .ShouldSatisfyAllConditions(text => text.ShouldContain("a?bx"), text => text.Length.ShouldBeLessThan(800));

    private static string Validate(PeerOptions self, MessageHeader header, PeerRejectionKind reason, bool isKnown = false)
    {
        var rejection = PeerMessageValidator.Validate(self, header, isKnown).ShouldNotBeNull();
        rejection.Reason.ShouldBe(reason);
        return rejection.Text;
    }
}
