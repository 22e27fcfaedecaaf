using System.Collections.Immutable;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <summary>
/// A message between the nodes of the broadcast election (<see cref="VotingCore"/>). All message types are declared in this file. An epoch
/// is one master's tenure, like a Raft term. A formation is a group of nodes that elects one master, and its roster lists the members that
/// count toward a majority.
/// </summary>
internal abstract record VotingMessage(MemberId From, MemberId To);

/// <summary>The state of the sender's own claim to the epoch in its message.</summary>
internal enum ClaimState
{
    /// <summary>The sender is not the master of this epoch.</summary>
    None = 0,

    /// <summary>The sender has claimed this epoch and is waiting for a majority to accept it.</summary>
    Claiming = 1,

    /// <summary>The sender acts as master in this epoch.</summary>
    Acting = 2,

    /// <summary>The sender has permanently resigned from this epoch. Its followers may follow another master.</summary>
    Resigned = 3,
}

/// <summary>How a sender takes part in elections.</summary>
internal enum Participation
{
    /// <summary>The sender votes, within its formation if it has one.</summary>
    Ordinary = 0,

    /// <summary>The sender's formation has lost its majority, so the sender is available to bootstrap a new formation.</summary>
    Waiting = 1,

    /// <summary>The sender abstains after a split vote, and is waiting for the remaining nodes to agree.</summary>
    Abstaining = 2,
}

/// <summary>A heartbeat that carries the sender's vote. It is sent to each peer periodically and after any change.</summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Sequence">The sender's sequence number. Out-of-order messages are ignored.</param>
/// <param name="SentAt">The send time, by the sender's clock.</param>
/// <param name="EchoedAt">The <paramref name="SentAt"/> of the last beat from the receiver; zero if there was none.</param>
/// <param name="Epoch">The last epoch that the sender has durably accepted; none if it does not belong to a formation.</param>
/// <param name="Master">The master of that epoch, if the sender still follows it.</param>
/// <param name="ClaimState">The state of the sender's own claim to that epoch.</param>
/// <param name="Stamp">The version of the sender's roster.</param>
/// <param name="Vote">The candidate that the sender votes for; none if it abstains.</param>
/// <param name="Metric">How the sender compares candidates.</param>
/// <param name="Counter">The highest epoch counter that the sender knows.</param>
/// <param name="Joining">The formation that the sender asks to join, or none.</param>
/// <param name="OpenSince">The sequence number of the sender's latest join request, which invalidates its older roster entries.</param>
/// <param name="Participation">How the sender takes part in elections.</param>
/// <param name="ContactsHash">A hash of the members connected to the sender. Nodes with different hashes exchange contact lists.</param>
internal sealed record Beat(
    MemberId From, MemberId To, long Sequence, TimeSpan SentAt, TimeSpan EchoedAt,
    VotingEpoch Epoch, MemberId Master, ClaimState ClaimState, RosterStamp Stamp, MemberId Vote, VotingMetric Metric,
    long Counter, FormationId Joining, long OpenSince, Participation Participation, ulong ContactsHash)
    : VotingMessage(From, To)
{
    /// <summary>The value of <see cref="LostAfter"/> if an encoded beat omits it. This default is part of the wire format.</summary>
    public static readonly TimeSpan UsualLostAfter = TimeSpan.FromMilliseconds(800);

    /// <summary>The sender's <see cref="VotingOptions.LostAfter"/>. A master relies on its followers to wait this long.</summary>
    public TimeSpan LostAfter { get; init; } = UsualLostAfter;

    public bool HasSameContentAs(Beat? earlier) =>
        earlier is not null
        && this with { Sequence = 0, SentAt = default, EchoedAt = default }
            == earlier with { Sequence = 0, SentAt = default, EchoedAt = default };
}

/// <summary>A claim to mastership, or the roster of an acting master.</summary>
internal sealed record RosterUpdate(
    MemberId From, MemberId To, long Sequence, TimeSpan SentAt, VotingEpoch Epoch, ClaimState ClaimState, Roster Roster)
    : VotingMessage(From, To);

/// <summary>Lists the members that the sender is connected to, so that the receiver can discover them.</summary>
internal sealed record ContactList(MemberId From, MemberId To, ImmutableArray<VotingMember> Contacts) : VotingMessage(From, To);

/// <summary>The sender is leaving gracefully. The message is resent until it is acknowledged or a timeout expires.</summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Epoch">The last epoch that the sender accepted.</param>
/// <param name="IsFree">Whether the sender follows no master. A master stops acting before it sends this.</param>
/// <param name="Counter">The highest epoch counter that the sender knows. The next master uses a higher one.</param>
internal sealed record Goodbye(MemberId From, MemberId To, VotingEpoch Epoch, bool IsFree, long Counter) : VotingMessage(From, To);

internal sealed record GoodbyeAcknowledged(MemberId From, MemberId To) : VotingMessage(From, To);

/// <summary>Rejects the receiver as a member.</summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Why">The reason.</param>
/// <param name="Holder">The node that already has the receiver's name; null for other reasons.</param>
/// <param name="SeenEpoch">The receiver's epoch as known to the sender. If it has changed since, the rejection is stale.</param>
internal sealed record Refusal(MemberId From, MemberId To, RejectionReason Why, VotingMember? Holder, VotingEpoch SeenEpoch)
    : VotingMessage(From, To);

internal enum RejectionReason
{
    /// <summary>A live member has the same name.</summary>
    NameTaken = 1,

    /// <summary>The formation has reached its member limit.</summary>
    Full = 2,
}
