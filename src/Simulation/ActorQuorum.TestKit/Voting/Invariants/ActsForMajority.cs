using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// Invariant of the simulated broadcast election: when a node starts acting as master, it has stored its epoch (the counterpart of a Raft
/// term) on disk, and so has a majority of its roster (member list). Unreachable members count toward the total. Members that left
/// gracefully or joined another <i>formation</i> (an independently bootstrapped group) do not.
/// </summary>
internal sealed class ActsForMajority(VotingCluster cluster) : VotingInvariant
{
    /// <summary>The epoch that each member has stored most recently.</summary>
    private readonly SortedDictionary<MemberId, VotingEpoch> _latest = [];

    /// <summary>Every epoch that each member has ever stored. A member ID identifies one start of a node.</summary>
    private readonly HashSet<(MemberId Start, VotingEpoch Epoch)> _stored = [];

    public override void Stepped(SimulatedVoter voter, VoterView before, VoterView now)
    {
        if (now.Acting.IsNone || now.Acting == before.Acting) return;
        Require(voter.StoredEpoch == now.Acting, $"{voter.Name} acts in {now.Acting} while its disk holds {voter.StoredEpoch}");
        var accepted = 0;
        var total = 0;
        foreach (var entry in voter.Core.Roster.Members)
        {
            var hasAccepted = _stored.Contains((entry.Id, now.Acting));

            // A member that has accepted the epoch always counts. Any other member is left out of the total if it has left gracefully, has
            // joined another formation, or has dropped out of this one (HasLeft).
            if (!hasAccepted
                && (cluster.HasAnnouncedLeaving(entry.Id) || IsInOtherFormation(_latest.GetValueOrDefault(entry.Id), now.Acting)
                    || HasLeft(entry)))
            {
                continue;
            }
            total++;
            if (hasAccepted) accepted++;
        }

        Require(2 * accepted > total, $"{voter.Name} acts in {now.Acting}, accepted by {accepted} of {total}");
    }

    /// <summary>
    /// Whether a running member belongs to no formation (it has no epoch) and cannot return under this roster entry. Either it has stored
    /// an epoch earlier, and so has left after a split vote, or its current request to join (<c>OpenSince</c>) is newer than the one that
    /// created the entry (<c>Since</c>).
    /// </summary>
    private bool HasLeft(RosterEntry entry)
    {
        if (cluster.Running.FirstOrDefault(voter => voter.Self!.Id == entry.Id) is not { Core: { Epoch.IsNone: true } core }) return false;
        return !_latest.GetValueOrDefault(entry.Id).IsNone || entry.Since < core.OpenSince;
    }

    /// <summary>Records that a node has stored an epoch. The record survives a restart of the node.</summary>
    public void RecordStoredEpoch(SimulatedVoter voter)
    {
        var memberId = voter.Self!.Id;
        _stored.Add((memberId, voter.StoredEpoch));
        _latest[memberId] = voter.StoredEpoch;
    }

    private static bool IsInOtherFormation(VotingEpoch stored, VotingEpoch acting) =>
        !stored.IsNone && stored.Formation != acting.Formation;
}
