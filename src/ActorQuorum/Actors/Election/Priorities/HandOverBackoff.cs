namespace ActorQuorum.Actors.Election.Priorities;

/// <summary>
/// Counts how often each member has failed to take or keep the leadership. Followers count too, because any of them may be the next
/// leader. The counts are kept only in memory.
/// </summary>
internal sealed class HandOverBackoff
{
    private const int MaxFailures = 6;

    /// <summary>A member that has led for this long has recovered. If it loses the role sooner, that counts as a failure.</summary>
    private static readonly TimeSpan s_probation = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_memory = TimeSpan.FromHours(1);

    private readonly Dictionary<MemberId, (int Count, TimeSpan At)> _failures = [];
    private (MemberId Id, int Priority, TimeSpan Since, TimeSpan LastSeen) _leader;

    public int CountFailures(MemberId member, TimeSpan now) =>
        _failures.TryGetValue(member, out var failures) && now - failures.At < s_memory ? failures.Count : 0;

    public void RecordFailure(MemberId member, TimeSpan now) =>
        _failures[member] = (Math.Min(CountFailures(member, now) + 1, MaxFailures), now);

    /// <summary>Records that a member is the leader now.</summary>
    public void RecordLeader(MemberId leader, int priority, TimeSpan now)
    {
        if (leader == _leader.Id)
        {
            (_leader.Priority, _leader.LastSeen) = (priority, now);
            return;
        }

        if (_leader.LastSeen - _leader.Since >= s_probation) _failures.Remove(_leader.Id);
        else if (priority < _leader.Priority) RecordFailure(_leader.Id, now);
        _leader = (leader, priority, now, now);
    }
}
