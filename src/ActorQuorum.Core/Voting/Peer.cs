using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <summary>
/// The state that a <see cref="VotingCore"/> (one node of the broadcast election) keeps about another node. A beat is the periodic
/// heartbeat that carries a node's vote, and an epoch is one master's tenure. A formation is a group of nodes that elects one master, and
/// its roster lists the members that count toward a majority. Times use this node's clock unless stated otherwise.
/// </summary>
internal sealed class Peer(VotingMember member, TimeSpan discoveredAt)
{
    public static readonly TimeSpan Never = TimeSpan.FromDays(-36500);

    public VotingMember Member { get; } = member;

    public MemberId Id => Member.Id;

    /// <summary>Whether another peer has ever had the same name. If not, the search for duplicates can be skipped.</summary>
    public bool HasDuplicateName { get; set; }

    public TimeSpan DiscoveredAt { get; } = discoveredAt;

    /// <summary>When this node began expecting messages from the peer: at discovery, or when the peer entered the roster.</summary>
    public TimeSpan ExpectedAt { get; set; } = discoveredAt;

    /// <summary>When this node learned of the peer's current roster entry.</summary>
    public TimeSpan RosteredAt { get; set; } = Never;

    public TimeSpan HeardAt { get; set; } = Never;

    /// <summary>When this node sent the most recent <see cref="Beat"/> that the peer has acknowledged.</summary>
    public TimeSpan AcknowledgedAt { get; set; } = Never;

    /// <summary>
    /// Like <see cref="AcknowledgedAt"/>, but counts only acknowledgements sent while the peer followed this node as master. The master's
    /// lease is computed from these times.
    /// </summary>
    public TimeSpan FollowedAt { get; set; } = Never;

    /// <summary>The send time of the peer's latest message, by the peer's clock. The next beat to the peer echoes it.</summary>
    public TimeSpan EchoStamp { get; set; }

    /// <summary>The sequence number of the last message accepted from the peer.</summary>
    public long LastSequence { get; set; }

    /// <summary>The peer's most recent beat, or null before the first.</summary>
    public Beat? Last { get; set; }

    /// <summary>Whether messages were getting through in both directions at the last check.</summary>
    public bool IsLive { get; set; }

    /// <summary>Whether the peer has ever been live.</summary>
    public bool WasLive { get; set; }

    /// <summary>When this node last sent the peer a beat.</summary>
    public TimeSpan SentAt { get; set; } = Never;

    public TimeSpan RosterSentAt { get; set; } = Never;

    /// <summary>The version of the roster that was last sent to the peer.</summary>
    public RosterStamp RosterSent { get; set; }

    public VotingEpoch RosterSentEpoch { get; set; }

    public TimeSpan ContactsSentAt { get; set; } = Never;

    /// <summary>How long to wait before gossiping the list of known nodes to this peer again.</summary>
    public TimeSpan ContactsPause { get; set; }

    /// <summary>When this node last sent the peer a rejection, for rate limiting.</summary>
    public TimeSpan RejectedAt { get; set; } = Never;

    public FormationId Formation => Last?.Epoch.Formation ?? FormationId.None;

    /// <summary>Whether the peer says that it is the acting master.</summary>
    public bool ClaimsToAct => Last?.ClaimState == ClaimState.Acting;

    /// <summary>
    /// Whether the peer can help bootstrap a new formation: it has no formation, or is <c>Waiting</c> because its formation has lost its
    /// majority. A peer that abstains after a split vote cannot help.
    /// </summary>
    public bool IsUnbound =>
        Last is { } last && last.Participation != Participation.Abstaining
        && (last.Epoch.IsNone || last.Participation == Participation.Waiting);
}
