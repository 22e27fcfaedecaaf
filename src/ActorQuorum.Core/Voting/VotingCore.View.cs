using System.Collections.Immutable;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <summary>Whether a node of the broadcast election can reach another node.</summary>
internal enum MemberState
{
    Live = 0,

    /// <summary>The member went silent without a goodbye, and still counts toward the majority.</summary>
    Lost = 1,

    /// <summary>The member has not connected yet, or is disconnected but does not count toward the majority.</summary>
    Known = 2,
}

/// <summary>Another node as this node sees it. <c>IsInRoster</c> is whether it is in the member list that determines majorities.</summary>
internal readonly record struct MemberView(VotingMember Member, MemberState State, bool IsInRoster);

// The read-only state of the broadcast election that the node reports to applications and operators.
internal sealed partial class VotingCore
{
    private ImmutableArray<MemberView>? _others;

    /// <summary>
    /// The other known nodes, ordered by id, excluding those that said goodbye. The array is cached until <see cref="Decide"/> runs again.
    /// </summary>
    public ImmutableArray<MemberView> Others =>
        _others ??= [.. _peers.Values.Where(peer => !_departed.ContainsKey(peer.Id)).Select(ToView)];

    /// <summary>
    /// The sequence number of this node's latest request to join a formation. Roster entries based on earlier requests are ignored.
    /// </summary>
    public long OpenSince => _openSince;

    public long LastSentSequence => _sequence;

    private MemberView ToView(Peer peer)
    {
        var isLost = !peer.IsLive && IsCounted(peer) && !HasRestarted(peer) && !IsExpected(peer);
        return new(peer.Member, peer.IsLive ? MemberState.Live : isLost ? MemberState.Lost : MemberState.Known, _roster.Contains(peer.Id));
    }
}
