using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

// Resolves lasting split votes in the broadcast election. The largest group of nodes that vote alike stays, and a tie goes to the group
// with the better candidate. All other nodes stop or abstain for a while, depending on the OnMinority option, so that the remaining nodes
// can reach a majority.
internal sealed partial class VotingCore
{
    private static readonly TimeSpan s_abstainFor = TimeSpan.FromSeconds(5);
    private TimeSpan _abstainUntil;

    /// <summary>How long votes must disagree to count as split. They can disagree briefly until all nodes have detected a loss.</summary>
    private TimeSpan SplitTimeout => _options.LostAfter + _options.Settle;

    /// <summary>
    /// Makes this node abstain if it is on the losing side of a split vote. It waits while any nodes abstain or have yet to connect
    /// (<paramref name="undecided"/>). A node outside a formation (a group that has elected a master) also waits during its discovery
    /// period, and while it sees a formation that it could join.
    /// </summary>
    private void ResolveSplit(int undecided)
    {
        if (undecided > 0 || _votesByCandidate.Count < 2 || _now - _settledSince < SplitTimeout) return;
        if (!VotesInFormation && (_now - _startedAt < _options.Discovery || !OldestElectingFormation().IsNone)) return;
        var order = AllUseSameMetric() ? _order : s_byBirth;
        var winner = _vote;
        foreach (var (candidate, votes) in _votesByCandidate)
        {
            if (votes > _votesByCandidate[winner]
                || (votes == _votesByCandidate[winner] && order.Compare(FindMember(candidate), FindMember(winner)) < 0))
                winner = candidate;
        }

        if (winner != _vote) LeaveSplit(winner);
    }

    /// <summary>
    /// Whether all voters rank candidates by the same criterion. If not, ties are broken by start time, so that all nodes pick the same
    /// winner.
    /// </summary>
    private bool AllUseSameMetric() =>
        _peers.Values.Where(peer => peer.IsLive && IsElector(peer)).All(peer => peer.Last!.Metric == _options.Metric);

    private VotingMember? FindMember(MemberId id) =>
        id == Self.Id ? Self : _peers.GetValueOrDefault(id)?.Member ?? _roster.Find(id)?.Member;

    /// <summary>
    /// Stops this node, or makes it leave its formation and abstain. Advancing <see cref="_openSince"/> invalidates its entries in other
    /// nodes' member lists, so that it no longer counts toward their majority.
    /// </summary>
    private void LeaveSplit(MemberId winner)
    {
        var cause = $"no node has a majority: {_votesByCandidate[_vote]} voted like this node, "
            + $"{_votesByCandidate[winner]} for {FindMember(winner)?.Name ?? "another"}, and only the largest group stays.";
        if (_options.OnMinority == OnMinority.Stop)
        {
            BeginLeaving(VotingStopReason.NoMajority, $"It is dispatching because {cause}");
            return;
        }

        Report(new MajorityAwaited(cause));
        LeaveFormation();
        _openSince = _sequence + 1;
        _abstainUntil = _now + s_abstainFor;
        _participation = Participation.Abstaining;
        _vote = MemberId.None;
    }
}
