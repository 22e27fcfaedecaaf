using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <summary>
/// Ranks the candidates for master in the broadcast election, best first: by earliest start time or by lowest port. Names, addresses and
/// IDs break ties, so two different candidates never compare equal.
/// </summary>
internal sealed class CandidateOrder(VotingMetric metric) : IComparer<VotingMember>
{
    public int Compare(VotingMember? x, VotingMember? y)
    {
        if (ReferenceEquals(x, y)) return 0;
        if (x is null || y is null) return x is null ? 1 : -1;
        var order = metric == VotingMetric.LowestPort ? x.Port.CompareTo(y.Port) : x.BirthMs.CompareTo(y.BirthMs);
        if (order == 0) order = string.CompareOrdinal(x.Name, y.Name);
        if (order == 0) order = string.CompareOrdinal(x.Host, y.Host);
        if (order == 0) order = x.Port.CompareTo(y.Port);
        if (order == 0) order = x.BirthMs.CompareTo(y.BirthMs);
        return order != 0 ? order : x.Id.CompareTo(y.Id);
    }
}
