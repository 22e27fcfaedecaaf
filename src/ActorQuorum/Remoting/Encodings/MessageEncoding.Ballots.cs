using System.Collections.Immutable;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Remoting.Encodings;

// Converts the messages of the broadcast election (`aq vote`, which elects a master without a log) to and from their protobuf form, and
// validates them. Sender and receiver are in the header.
//
// - A formation is the group of nodes that elected a master together. Its ID is its creation time and a random salt.
// - An epoch is one master's period of office, like a Raft term: a formation and a counter.
// - A beat is a heartbeat that carries the sender's vote.
// - A roster lists a formation's members, and its stamp is its version. During a change, Before lists the old members.
//
// The last argument of ToEnum is the highest valid value.
internal static partial class MessageEncoding
{
    private static Wire.Ballot ToWire(VotingMessage message) => message switch
    {
        Beat m => new() { Beat = ToWire(m) },
        RosterUpdate m => new() { RosterUpdate = ToWire(m) },
        ContactList m => new() { ContactList = new() { Contacts = { m.Contacts.Select(member => ToWire(member)) } } },
        Goodbye m => new()
        {
            Goodbye = new()
            {
                EpochFoundedMs = (ulong)m.Epoch.Formation.FoundedMs, EpochSalt = m.Epoch.Formation.Salt,
                EpochCounter = (ulong)m.Epoch.Counter, IsFree = m.IsFree, Counter = (ulong)m.Counter,
            },
        },
        GoodbyeAcknowledged => new() { GoodbyeAcknowledged = new() },
        Refusal m => new()
        {
            JoinRefused = new()
            {
                EpochFoundedMs = (ulong)m.SeenEpoch.Formation.FoundedMs, EpochSalt = m.SeenEpoch.Formation.Salt,
                EpochCounter = (ulong)m.SeenEpoch.Counter, Why = (Wire.JoinRefusedReason)m.Why,
                Holder = m.Holder is { } holder ? ToWire(holder) : null,
            },
        },
        _ => throw UnsendableError(message),
    };

    /// <summary>
    /// Converts a heartbeat field by field. <see cref="Beat"/> documents the fields. <c>LostAfter</c> is sent as zero if it has its default
    /// value.
    /// </summary>
    private static Wire.Beat ToWire(Beat m) => new()
    {
        EpochFoundedMs = (ulong)m.Epoch.Formation.FoundedMs, EpochSalt = m.Epoch.Formation.Salt, EpochCounter = (ulong)m.Epoch.Counter,
        Sequence = (ulong)m.Sequence, SentAt = (ulong)m.SentAt.Ticks, EchoedAt = (ulong)m.EchoedAt.Ticks, Master = m.Master.Value,
        ClaimState = (Wire.ClaimState)m.ClaimState, StampCounter = (ulong)m.Stamp.Counter, StampVersion = (ulong)m.Stamp.Version,
        Vote = m.Vote.Value, Metric = (Wire.Metric)m.Metric, Counter = (ulong)m.Counter,
        JoiningFoundedMs = (ulong)m.Joining.FoundedMs, JoiningSalt = m.Joining.Salt, OpenSince = (ulong)m.OpenSince,
        Participation = (Wire.Participation)m.Participation, ContactsHash = m.ContactsHash,
        LostAfter = m.LostAfter == Beat.UsualLostAfter ? 0 : (ulong)m.LostAfter.Ticks,
    };

    private static Wire.RosterUpdate ToWire(RosterUpdate m) => new()
    {
        EpochFoundedMs = (ulong)m.Epoch.Formation.FoundedMs, EpochSalt = m.Epoch.Formation.Salt, EpochCounter = (ulong)m.Epoch.Counter,
        Sequence = (ulong)m.Sequence, SentAt = (ulong)m.SentAt.Ticks, ClaimState = (Wire.ClaimState)m.ClaimState,
        StampCounter = (ulong)m.Roster.Stamp.Counter, StampVersion = (ulong)m.Roster.Stamp.Version,
        Members = { m.Roster.Members.Select(entry => ToWire(entry.Member, entry.Since)) },
        Before = { m.Roster.Before.Select(id => id.Value) },
    };

    private static Wire.Contact ToWire(VotingMember member, long since = 0) => new()
    {
        Id = member.Id.Value, Name = member.Name, Host = member.Host, Port = (uint)member.Port,
        BirthMs = (ulong)member.BirthMs, Since = (ulong)since,
    };

    private static Ballot FromWire(Wire.Ballot ballot, in MessageHeader header)
    {
        if (ballot.Group != 0)
        {
            throw new MalformedMessageException($"the broadcast election has no group {ballot.Group}");
        }

        return new Ballot(ballot.BodyCase switch
        {
            Wire.Ballot.BodyOneofCase.Beat => FromWire(ballot.Beat, header),
            Wire.Ballot.BodyOneofCase.RosterUpdate => FromWire(ballot.RosterUpdate, header),
            Wire.Ballot.BodyOneofCase.ContactList => FromWire(ballot.ContactList, header),
            Wire.Ballot.BodyOneofCase.Goodbye => FromWire(ballot.Goodbye, header),
            Wire.Ballot.BodyOneofCase.GoodbyeAcknowledged => new GoodbyeAcknowledged(header.From, header.To),
            Wire.Ballot.BodyOneofCase.JoinRefused => FromWire(ballot.JoinRefused, header),
            _ => throw new MalformedMessageException("a ballot has an unknown kind of message"),
        });
    }

    private static Beat FromWire(Wire.Beat m, in MessageHeader header) => new(
        header.From, header.To, Number(m.Sequence), Time(m.SentAt), Time(m.EchoedAt), Epoch(m.EpochFoundedMs, m.EpochSalt, m.EpochCounter),
        new MemberId(m.Master), ToEnum((int)m.ClaimState, ClaimState.Resigned),
        new RosterStamp(Number(m.StampCounter), Number(m.StampVersion)),
        new MemberId(m.Vote), ToEnum((int)m.Metric, VotingMetric.LowestPort), Number(m.Counter),
        new FormationId(Number(m.JoiningFoundedMs), m.JoiningSalt), Number(m.OpenSince),
        ToEnum((int)m.Participation, Participation.Abstaining), m.ContactsHash)
    {
        LostAfter = m.LostAfter == 0 ? Beat.UsualLostAfter : Time(m.LostAfter),
    };

    /// <summary>Decodes a roster update. Rejects unsorted members, because the core looks them up by binary search.</summary>
    private static RosterUpdate FromWire(Wire.RosterUpdate m, in MessageHeader header)
    {
        CheckCount(m.Members.Count);
        CheckCount(m.Before.Count);
        CheckAscending([.. m.Members.Select(member => member.Id)]);
        CheckAscending([.. m.Before]);
        var members = m.Members.Select(member => new RosterEntry(FromWire(member), Number(member.Since))).ToImmutableArray();
        var before = m.Before.Select(id => new MemberId(id)).ToImmutableArray();
        return new RosterUpdate(
            header.From, header.To, Number(m.Sequence), Time(m.SentAt), Epoch(m.EpochFoundedMs, m.EpochSalt, m.EpochCounter),
            ToEnum((int)m.ClaimState, ClaimState.Resigned),
            new Roster(new RosterStamp(Number(m.StampCounter), Number(m.StampVersion)), members, before));
    }

    private static ContactList FromWire(Wire.ContactList m, in MessageHeader header)
    {
        CheckCount(m.Contacts.Count);
        return new ContactList(header.From, header.To, [.. m.Contacts.Select(FromWire)]);
    }

    private static Goodbye FromWire(Wire.Goodbye m, in MessageHeader header) =>
        new(header.From, header.To, Epoch(m.EpochFoundedMs, m.EpochSalt, m.EpochCounter), m.IsFree, Number(m.Counter));

    private static Refusal FromWire(Wire.JoinRefused m, in MessageHeader header)
    {
        if (m.Why == Wire.JoinRefusedReason.JoinRefusedUnknown)
        {
            throw new MalformedMessageException("a rejection has no reason");
        }

        return new Refusal(
            header.From, header.To, ToEnum((int)m.Why, RejectionReason.Full), m.Holder is { } holder ? FromWire(holder) : null,
            Epoch(m.EpochFoundedMs, m.EpochSalt, m.EpochCounter));
    }

    private static VotingMember FromWire(Wire.Contact m)
    {
        var member = new VotingMember(new MemberId(m.Id), m.Name, m.Host, int.CreateSaturating(m.Port), long.CreateSaturating(m.BirthMs));
        return PeerContact.Validate(member) is { } error
            ? throw new MalformedMessageException($"it contains an invalid member: {error}")
            : member;
    }

    private static VotingEpoch Epoch(ulong foundedMs, ulong salt, ulong counter) =>
        new(new FormationId(Number(foundedMs), salt), Number(counter));

    private static TimeSpan Time(ulong ticks) => new(Number(ticks));

    private static void CheckAscending(ReadOnlySpan<ulong> ids)
    {
        for (var i = 1; i < ids.Length; i++)
        {
            if (ids[i - 1] >= ids[i])
            {
                throw new MalformedMessageException($"a roster lists member {new MemberId(ids[i])} after {new MemberId(ids[i - 1])}");
            }
        }
    }
}
