using System.Collections.Immutable;
using System.Text;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Messages;
using Google.Protobuf;

namespace ActorQuorum.Remoting.Encodings;

// Converts the less frequent Raft messages to and from their protobuf form: heartbeat replies, votes, TimeoutNow for leadership transfer,
// and the Introduction with which members bootstrap a cluster. Sender, receiver and incarnation (the ID of the sender's data directory) are
// in the header. The fields beyond standard Raft are:
//
// - Session: the index of the entry that added the follower, so that replies from an earlier membership are ignored.
// - Trouble: a storage fault that the follower reports.
// - Candidacy: the follower's suitability as the next leader: its priority, its health (IsFit) and the voters that it reaches.
// - IsCopy and IsConfirmedCopy: the voter runs on a copied data directory, and an operator has confirmed that copy.
// - CopyId: identifies the sender's start on an unconfirmed copy. CopyCanVote then replaces CanVote.
// - Phase and View: the sender's progress in bootstrapping, and the initial members that it has stored.
//
// The last argument of ToEnum is the highest valid value.
internal static partial class MessageEncoding
{
    private static IMessage ToWire(RaftMessage message)
    {
        var (group, term) = ((uint)message.Group, (ulong)message.Term);
        return message switch
        {
            HeartbeatReply m => new Wire.HeartbeatReply
            {
                Group = group, Term = term, Round = (ulong)m.Round, Session = (ulong)m.Session,
                CanVote = m.CanVote && m.CopyId == 0, CopyCanVote = m.CanVote && m.CopyId != 0, CopyId = m.CopyId,
                Trouble = (uint)m.HealthIssue, Candidacy = m.Candidacy is { } candidacy ? ToWire(candidacy) : null,
            },
            RequestVote m => new Wire.RequestVote
            {
                Group = group, Term = term, LastLogIndex = (ulong)m.LastLogIndex, LastLogTerm = (ulong)m.LastLogTerm,
                IsPreVote = m.IsPreVote, IsTransfer = m.IsTransfer, CopyId = m.CopyId,
            },
            RequestVoteReply m => new Wire.RequestVoteReply
            {
                Group = group, Term = term, RequestTerm = (ulong)m.RequestTerm, IsGranted = m.IsGranted, IsPreVote = m.IsPreVote,
                IsCopy = m.IsCopy, IsConfirmedCopy = m.IsConfirmedCopy, CopyId = m.CopyId, RequestCopyId = m.RequestCopyId,
            },
            TimeoutNow => new Wire.TimeoutNow { Group = group, Term = term },
            Introduction m => ToWire(m),
            _ => throw UnsendableError(message),
        };
    }

    private static Wire.Candidacy ToWire(Candidacy candidacy) => new()
    {
        Priority = (uint)candidacy.Priority, IsFit = candidacy.IsFit, Reaches = { candidacy.Reaches.Select(member => member.Value) },
    };

    private static Wire.Introduction ToWire(Introduction introduction) => new()
    {
        Group = (uint)introduction.Group,
        Term = (ulong)introduction.Term,
        Phase = (Wire.FoundingPhase)introduction.Phase,
        View = { introduction.View.Select(member => new Wire.Member { Id = member.Id.Value, Incarnation = member.Incarnation }) },
        Contact = introduction.Contact is { } contact
            ? new Wire.MemberContact { Name = contact.Name, Peer = contact.PeerAddress, Client = contact.ClientAddress }
            : null,
    };

    private static HeartbeatReply FromWire(Wire.HeartbeatReply m, in MessageHeader header) => new(
        Group(m.Group), header.From, header.To, Number(m.Term), header.Incarnation, Number(m.Round), m.CanVote || m.CopyCanVote)
    {
        CopyId = m.CopyId,
        Session = Number(m.Session),
        HealthIssue = ToHealthIssue(m.Trouble),
        Candidacy = m.Candidacy is { } candidacy ? FromWire(candidacy) : null,
    };

    private static Candidacy FromWire(Wire.Candidacy m)
    {
        CheckCount(m.Reaches.Count);

        // Accept a priority above this release's range, because a later release may allow it.
        return new(int.CreateSaturating(m.Priority), m.IsFit, [.. m.Reaches.Select(id => new MemberId(id))]);
    }

    /// <summary>Ignores a kind of health issue that only a later release knows.</summary>
    private static MemberHealthIssue ToHealthIssue(uint number) =>
        number <= (uint)MemberHealthIssue.Superseded ? (MemberHealthIssue)number : default;

    private static RequestVote FromWire(Wire.RequestVote m, in MessageHeader header) => new(
        Group(m.Group), header.From, header.To, Number(m.Term), header.Incarnation,
        Number(m.LastLogIndex), Number(m.LastLogTerm), m.IsPreVote, m.IsTransfer) { CopyId = m.CopyId };

    private static RequestVoteReply FromWire(Wire.RequestVoteReply m, in MessageHeader header) => new(
        Group(m.Group), header.From, header.To, Number(m.Term), header.Incarnation, Number(m.RequestTerm), m.IsGranted, m.IsPreVote)
    {
        IsCopy = m.IsCopy,
        IsConfirmedCopy = m.IsConfirmedCopy,
        CopyId = m.CopyId,
        RequestCopyId = m.RequestCopyId,
    };

    private static TimeoutNow FromWire(Wire.TimeoutNow m, in MessageHeader header) =>
        new(Group(m.Group), header.From, header.To, Number(m.Term), header.Incarnation);

    private static Introduction FromWire(Wire.Introduction m, in MessageHeader header)
    {
        CheckCount(m.View.Count);
        var initialMembers = m.View.Select(member => new Voter(new MemberId(member.Id), member.Incarnation)).ToImmutableArray();
        if (initialMembers.Any(member => member.Id.IsNone) || initialMembers.DistinctBy(member => member.Id)
            .Count() != initialMembers.Length)
        {
            throw new MalformedMessageException("a list of initial members has a duplicate member, or one without an ID");
        }

        return new Introduction(
            Group(m.Group), header.From, header.To, Number(m.Term), header.Incarnation, ToEnum(
                (int)m.Phase, FoundingPhase.Proven), initialMembers)
        {
            Contact = m.Contact is { } contact
                ? new MemberContact(ContactText(contact.Name), ContactText(contact.Peer), ContactText(contact.Client))
                : null,
        };
    }

    public static int Group(uint group) =>
        group <= int.MaxValue ? (int)group : throw new MalformedMessageException($"the group {group} is out of range");

    private static string ContactText(string text) => Encoding.UTF8.GetByteCount(text) <= MemberContact.MaxTextBytes
        ? text
        : throw new MalformedMessageException($"a member's name or address exceeds {MemberContact.MaxTextBytes} bytes");

    private static void CheckCount(int members)
    {
        if (members > MemberLimit)
        {
            throw new MalformedMessageException($"it has {members} members, more than {MemberLimit}");
        }
    }
}
