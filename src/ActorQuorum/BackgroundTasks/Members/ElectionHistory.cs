using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// Remembers the latest elections that this node took part in or observed, for the status that it reports to operators. The cause is known
/// only for elections in which this node was a candidate.
/// </summary>
internal sealed class ElectionHistory(MemberId self)
{
    // Oldest first.
    private readonly List<(ElectionRecord Record, TimeSpan At)> _elections = [];

    public void Add(RoleChange change, TimeSpan now)
    {
        if (change.To == Role.Candidate)
        {
            // Other is the previous leader, and Silence is how long it was not heard from. RecordsAt fills in the age, which is left at its
            // default here.
            Append(new(change.Term, MemberId.None, default, GetCause(change), change.Other, change.Silence), now);
            return;
        }

        var leader = change.To == Role.Leader ? self : change.Leader;
        if (leader.IsNone) return;
        var known = _elections.Count > 0 ? _elections[^1].Record : null;
        if (known?.Term == change.Term && leader == self) _elections[^1] = (known with { Leader = self }, now);
        else if (known?.Term != change.Term) Append(CreateObserved(change.Term, leader), now);

        // This node lost the election. Discard the recorded cause, because the winner may have campaigned for a different reason.
        else if (known.Leader.IsNone) _elections[^1] = (CreateObserved(change.Term, leader), now);
    }

    /// <summary>Returns the elections, newest first.</summary>
    public ImmutableArray<ElectionRecord> RecordsAt(TimeSpan now) =>
        [.. _elections.AsEnumerable().Reverse().Select(election => election.Record with { Age = now - election.At })];

    private static ElectionRecord CreateObserved(long term, MemberId leader) =>
        new(term, leader, default, ElectionCause.Unknown, MemberId.None, default);

    private static ElectionCause GetCause(RoleChange change) =>
        change.Cause == RoleCause.HandedOver ? ElectionCause.HandedOver
        : change.Other.IsNone ? ElectionCause.NoLeader
        : ElectionCause.LeaderSilent;

    private void Append(ElectionRecord record, TimeSpan now)
    {
        if (_elections.Count == PeerSummary.MaxElections) _elections.RemoveAt(0);
        _elections.Add((record, now));
    }
}
