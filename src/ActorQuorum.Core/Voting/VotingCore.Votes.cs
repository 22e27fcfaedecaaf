using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// The first phase of the broadcast election. Each node votes for the best candidate that it can reach, and counts the votes in its peers'
// heartbeats. A node claims mastership once the votes have stopped changing and it has a majority of all nodes, both live and lost. In a
// formation (a group that has elected a master before), the voters are the members in its roster. Otherwise the nodes vote to bootstrap a
// new formation.
internal sealed partial class VotingCore
{
    private static readonly CandidateOrder s_byBirth = new(VotingMetric.EarliestBirth);
    private readonly SortedDictionary<MemberId, int> _votesByCandidate = [];
    private MemberId _vote;
    private ulong _votesHash;
    private TimeSpan _settledSince;

    /// <summary>Whether no vote has changed for the settling period.</summary>
    private bool IsSettled => _now - _settledSince >= _options.Settle;

    /// <summary>Whether this node votes within its formation. Otherwise it votes to bootstrap a new one.</summary>
    private bool VotesInFormation => HasFormation && _participation == Participation.Ordinary;

    /// <summary>
    /// Votes within this node's formation if possible, otherwise within the oldest formation that can elect a master, and otherwise for the
    /// master of a new formation. A node that is joining a formation, or abstains after a split vote, casts no vote.
    /// </summary>
    private void ChooseVote()
    {
        _vote = MemberId.None;
        if (!_joining.IsNone || _participation == Participation.Abstaining) return;
        if (HasFormation) _vote = FindBestCandidate(_epoch.Formation);
        if (!_vote.IsNone || VotesInFormation) return;
        var seen = OldestElectingFormation();
        _vote = seen.IsNone ? FindBestInitialMaster() : FindBestCandidate(seen);
    }

    /// <summary>
    /// Returns the best candidate among the formation's members that have the newest roster version (stamp). A vote for any other node
    /// would be wasted, because its claim would be rejected (Raft §5.4.1). A node without a formation also calls this method, to vote in
    /// the formation that it expects to join.
    /// </summary>
    private MemberId FindBestCandidate(FormationId formation)
    {
        var isOurs = VotesInFormation && formation == _epoch.Formation;
        var newest = isOurs ? _roster.Stamp : default;
        foreach (var peer in _peers.Values)
            if (IsCandidateOf(formation, peer) && peer.Last!.Stamp.CompareTo(newest) > 0) newest = peer.Last.Stamp;
        var best = isOurs && newest == _roster.Stamp ? Self : null;
        foreach (var peer in _peers.Values)
        {
            if (IsCandidateOf(formation, peer) && peer.Last!.Stamp == newest && (best is null || _order.Compare(peer.Member, best) < 0))
                best = peer.Member;
        }

        return best?.Id ?? MemberId.None;
    }

    /// <summary>
    /// Whether the peer is a live, ordinary member of the formation according to its last heartbeat, and is not leaving for another. In
    /// this node's own formation, the peer must also be in this node's roster or have a newer one.
    /// </summary>
    private bool IsCandidateOf(FormationId formation, Peer peer) =>
        peer.IsLive && peer.Formation == formation && peer.Last!.Participation == Participation.Ordinary && peer.Last.Joining.IsNone
        && (formation != _epoch.Formation || _roster.Contains(peer.Id) || peer.Last.Stamp.CompareTo(_roster.Stamp) > 0);

    private MemberId FindBestInitialMaster()
    {
        var best = Self;
        foreach (var peer in _peers.Values)
            if (peer.IsLive && IsElector(peer) && peer.IsUnbound && peer.Last!.Joining.IsNone && _order.Compare(peer.Member, best) < 0)
                best = peer.Member;
        return best.Id;
    }

    /// <summary>
    /// Whether the peer's vote counts. A roster member counts unless it has moved on to another formation (its entry is obsolete). Another
    /// peer counts only if both nodes are free to bootstrap a new formation, and the peer does not lose its name to a duplicate.
    /// </summary>
    private bool IsElector(Peer peer)
    {
        if (_departed.ContainsKey(peer.Id)) return false;
        if (_roster.Find(peer.Id) is { } entry) return !IsObsolete(entry, peer);
        return !VotesInFormation && peer.WasLive && peer.IsUnbound && !LosesNameConflict(peer);
    }

    /// <summary>
    /// Whether the peer has the same name as this node, or as another peer that has priority. A node that is not live cannot take the name
    /// from a live one.
    /// </summary>
    private bool LosesNameConflict(Peer peer)
    {
        if (peer.Member.Name == Self.Name) return true;
        if (!peer.HasDuplicateName) return false;
        foreach (var other in _peers.Values)
        {
            if (other != peer && other.Member.Name == peer.Member.Name && other.Last is { } last && !_departed.ContainsKey(other.Id)
                && (other.IsLive || !peer.IsLive) && HasPriority(other.Member, last.Epoch, last.Stamp, peer.Member, peer.Last!))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Returns the oldest known formation that can elect a master. A node without a formation joins it instead of bootstrapping a new one.
    /// </summary>
    private FormationId OldestElectingFormation()
    {
        var oldest = FormationId.None;
        foreach (var peer in _peers.Values)
        {
            if (!peer.IsLive || peer.Formation.IsNone || peer.Last!.Participation != Participation.Ordinary) continue;
            if (oldest.IsNone || peer.Formation.IsOlderThan(oldest)) oldest = peer.Formation;
        }

        return oldest;
    }

    private void CountVotes()
    {
        Tally(out var electors, out var undecided);
        var winner = MemberId.None;
        foreach (var (candidate, votes) in _votesByCandidate)
            if (HasMajority(candidate, votes, electors)) winner = candidate;

        // A master resigns if another node has won, and a node that has claimed mastership waits for a majority to accept the claim. A node
        // does nothing while it has promised to follow a master (IsBound), is storing an epoch (its term) or is joining a formation.
        // Otherwise the winner claims mastership; outside a formation, it first waits for the discovery period, in case a master exists.
        if (IsActingNow) ResignInFavourOf(winner);
        else if (_claimState == ClaimState.Claiming) PursueClaim();
        else if (IsBound || !_isEpochDurable || !_joining.IsNone) return;
        else if (winner == Self.Id && IsSettled && (VotesInFormation || _now - _startedAt >= _options.Discovery)) Claim();
        else if (winner.IsNone) ResolveSplit(undecided);
    }

    /// <summary>
    /// A majority is more than half of all nodes, both live and lost. Within a formation, only roster members count.
    /// During a roster change, a candidate needs a majority of both the old and the new members.
    /// </summary>
    private bool HasMajority(MemberId candidate, int votes, int electors) =>
        VotesInFormation ? _roster.IsMajority(id => GetVote(id) == candidate, IsExcluded) : 2 * votes > electors;

    private MemberId GetVote(MemberId id) =>
        id == Self.Id ? _vote : _peers.TryGetValue(id, out var peer) && peer.IsLive && IsElector(peer) ? peer.Last!.Vote : MemberId.None;

    /// <summary>Counts the votes per candidate. A hash of all votes detects any change, which restarts the settling period.</summary>
    /// <param name="electors">The nodes whose votes count, both live and lost, including this node.</param>
    /// <param name="undecided">Those that have not connected yet but are still expected to, or are live but vote for no one.</param>
    private void Tally(out int electors, out int undecided)
    {
        _votesByCandidate.Clear();
        electors = 1;
        undecided = 0;
        var hash = Mix(Mix(0, Self.Id.Value), _vote.Value);
        if (!_vote.IsNone) _votesByCandidate[_vote] = 1;
        else undecided++;
        foreach (var peer in _peers.Values)
        {
            if (!IsElector(peer) || (!peer.IsLive && HasRestarted(peer))) continue;
            electors++;
            hash = Mix(hash, peer.Id.Value);
            if (!peer.IsLive)
            {
                if (IsExpected(peer)) undecided++;
                continue;
            }

            var vote = peer.Last!.Vote;
            hash = Mix(hash, vote.Value);
            if (vote.IsNone) undecided++;
            else _votesByCandidate[vote] = _votesByCandidate.GetValueOrDefault(vote) + 1;
        }

        if (hash == _votesHash) return;
        (_votesHash, _settledSince) = (hash, _now);
    }

    private static ulong Mix(ulong hash, ulong value) => ((hash ^ value) * 0x100000001B3) + 0x9E3779B97F4A7C15;
}
