using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Encodings;
using ActorQuorum.Remoting.Messages;
using Google.Protobuf;
using static ActorQuorum.Tests.Remoting.MessageGenerators;
using Wire = ActorQuorum.Remoting.Wire;

namespace ActorQuorum.Tests.Remoting;

[Trait("Row", "QC-14")]
public class BallotEncodingTests
{
    [Fact]
    public void A_ballot_for_another_group_or_without_a_message_is_refused()
    {
        GetDecodeError(new Wire.Ballot { Group = 1, Beat = new() }).ShouldContain("group 1");
        GetDecodeError(new Wire.Ballot()).ShouldContain("unknown kind of message");
    }

    [Fact]
    public void Values_out_of_range_are_refused()
    {
        GetDecodeError(new Wire.Ballot { Beat = new() { ClaimState = (Wire.ClaimState)4 } }).ShouldContain("ClaimState 4");
        GetDecodeError(new Wire.Ballot { Beat = new() { Metric = (Wire.Metric)2 } }).ShouldContain("VotingMetric 2");
        GetDecodeError(new Wire.Ballot { Beat = new() { Participation = (Wire.Participation)3 } }).ShouldContain("Participation 3");
        GetDecodeError(new Wire.Ballot { Beat = new() { Sequence = ulong.MaxValue } }).ShouldContain("out of range");
        GetDecodeError(new Wire.Ballot { Goodbye = new() { EpochFoundedMs = ulong.MaxValue } }).ShouldContain("out of range");
        GetDecodeError(new Wire.Ballot { JoinRefused = new() }).ShouldContain("no reason");
        GetDecodeError(new Wire.Ballot { JoinRefused = new() { Why = (Wire.JoinRefusedReason)3 } }).ShouldContain("RejectionReason 3");
    }

    [Theory]
    [InlineData("no id")]
    [InlineData("no name")]
    [InlineData("long name")]
    [InlineData("control")]
    [InlineData("port")]
    [InlineData("no start time")]
    [InlineData("host")]
    [InlineData("long host")]
    public void An_invalid_member_is_refused(string defect)
    {
        var contact = Contact(1);
        (defect switch
        {
            "no id" => (Action)(() => contact.Id = 0),
            "no name" => () => contact.Name = string.Empty,
            "long name" => () => contact.Name = new string('x', VotingOptions.MaxNameLength + 1),
            "control" => () => contact.Name = "a\nb",
            "port" => () => contact.Port = 65536,
            "no start time" => () => contact.BirthMs = 0,
            "host" => () => contact.Host = "a host",
            _ => () => contact.Host = new string('h', HostAndPort.HostLimitBytes + 1),
        })();
        GetDecodeError(new Wire.Ballot { ContactList = new() { Contacts = { contact } } }).ShouldContain("invalid member");
    }

    [Fact]
    public void A_roster_must_be_sorted()
    {
        GetDecodeError(new Wire.Ballot { RosterUpdate = new() { Members = { Contact(2), Contact(1) } } }).ShouldContain("member 1 after 2");
        GetDecodeError(new Wire.Ballot { RosterUpdate = new() { Members = { Contact(2), Contact(2) } } }).ShouldContain("member 2 after 2");
        GetDecodeError(new Wire.Ballot { RosterUpdate = new() { Before = { 2, 1 } } }).ShouldContain("member 1 after 2");
    }

    [Fact]
    public void Too_many_members_are_refused()
    {
        var many = Enumerable.Range(1, MessageEncoding.MemberLimit + 1);
        GetDecodeError(new Wire.Ballot { ContactList = new() { Contacts = { many.Select(i => Contact((ulong)i)) } } })
            .ShouldContain("more than");
        GetDecodeError(new Wire.Ballot { RosterUpdate = new() { Before = { many.Select(i => (ulong)i) } } }).ShouldContain("more than");
    }

    [Fact]
    public void The_largest_possible_member_list_fits_in_one_frame()
    {
        var members = Enumerable.Range(1, 1000).Select(i => new RosterEntry(
            new VotingMember(
                new MemberId((ulong)i), new string('ノ', VotingOptions.MaxNameLength), new string('h', HostAndPort.HostLimitBytes),
                ushort.MaxValue, 1L << 50),
            1L << 50));
        var update = new RosterUpdate(
            Header.From, Header.To, 1, TimeSpan.Zero, VotingEpoch.None, ClaimState.Acting, new Roster(default, [.. members], []));
        MessageEncoding.Fits(new Ballot(update), 2 << 20).ShouldBeTrue();
    }

    private static Wire.Contact Contact(ulong id) => new() { Id = id, Name = "n", Host = "h", Port = 1, BirthMs = 1 };

    private static string GetDecodeError(Wire.Ballot ballot) =>
        Should.Throw<MalformedMessageException>(() => MessageEncoding.Decode("BA", Header, ballot.ToByteArray())).Message;
}
