using System.Collections.Immutable;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

internal enum MemberState
{
    Live = 0,

    /// <summary>The member went silent without a goodbye, and still counts toward the majority.</summary>
    Lost = 1,

    /// <summary>The member has not connected yet, or is disconnected but does not count toward the majority.</summary>
    Known = 2,
}

/// <summary>A member, as seen by one node.</summary>
internal readonly record struct MemberView(VotingMember Member, MemberState State, bool IsInRoster);

/// <content>The state that programs and operators can see.</content>
internal sealed partial class VotingCore
{
    private ImmutableArray<MemberView> _others = [];
    private bool _areOthersCached;

    /// <summary>
    /// The other known nodes, ordered by id, excluding those that said goodbye. The array is cached until <see cref="Decide"/> runs again.
    /// </summary>
    public ImmutableArray<MemberView> Others
    {
        get
        {
            if (_areOthersCached) return _others;
            _areOthersCached = true;
            return _others = [.. _peers.Values.Where(peer => !_departed.ContainsKey(peer.Id)).Select(ToView)];
        }
    }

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
