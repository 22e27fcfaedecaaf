using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// One corruption check on the leader: collects the voters' hashes of their state at the same revision, and determines which voters differ
/// from the majority. Started by <see cref="CorruptionChecker"/>.
/// </summary>
/// <remarks>The voters include the leader. The timeout is the minimum time to wait for missing replies.</remarks>
internal sealed class CorruptionCheck(
    long number, MemberId leader, IReadOnlyCollection<MemberId> voters, TimeSpan startedAt, TimeSpan timeout)
{
    private static readonly TimeSpan s_maxDuration = TimeSpan.FromDays(1);
    private readonly SortedDictionary<MemberId, ulong?> _hashes = [];
    private TimeSpan _deadline = startedAt + s_maxDuration;

    public long Number => number;

    public bool IsFinished(TimeSpan now) => _hashes.Count == voters.Count || now >= _deadline;

    /// <summary>Records a member's reply. The hash is null if the member could not compute it.</summary>
    public void Add(MemberId member, ulong? hash, TimeSpan now)
    {
        if (voters.Contains(member)) _hashes[member] = hash;

        // Hashing a large state can take arbitrarily long, so wait for the other voters at least as long as the leader took.
        if (member == leader) _deadline = now + TimeSpan.Max(timeout, now - startedAt);
    }

    /// <summary>Compares the voters' hashes. A voter without a hash counts neither toward a majority nor as corrupt.</summary>
    /// <param name="membership">The current members. They may have changed since the check began.</param>
    public CorruptionCheckResult Evaluate(Membership membership)
    {
        var hashes = _hashes.Where(reply => reply.Value is not null && membership.IsVoter(reply.Key)).ToList();
        var groups = hashes.GroupBy(reply => reply.Value, reply => reply.Key).Select(group => group.ToImmutableArray()).ToList();
        var majority = groups.Find(group => membership.IsQuorum(group.Contains));
        if (!majority.IsDefault)
        {
            return new(majority, [.. groups.Where(group => group != majority).SelectMany(group => group)])
            {
                IsComplete = hashes.Count == membership.Members.Count(member => !member.IsLearner),
            };
        }

        bool IsMissing(MemberId member) => _hashes.GetValueOrDefault(member) is null;
        return new([], [])
        {
            IsDisputed = groups.Count > 1
                && !groups.Exists(group => membership.IsQuorum(member => group.Contains(member) || IsMissing(member))),
            IsUndecided = groups.Count > 1,
        };
    }
}

/// <summary>The result of a <see cref="CorruptionCheck"/>.</summary>
/// <param name="Agreeing">The voters whose hash matches the majority's. Empty if there is no majority.</param>
/// <param name="Corrupt">The voters that differ from the majority.</param>
internal readonly record struct CorruptionCheckResult(ImmutableArray<MemberId> Agreeing, ImmutableArray<MemberId> Corrupt)
{
    /// <summary>Whether every voter reported a hash. Only then is it safe for a voter to discard its state.</summary>
    public bool IsComplete { get; init; }

    /// <summary>
    /// Whether the reported hashes differ and none of them has a majority so far. For example, two of three voters disagree, and the third
    /// has not replied.
    /// </summary>
    public bool IsUndecided { get; init; }

    /// <summary>
    /// Whether no hash could reach a majority even with the missing replies, for example because three voters have three different hashes.
    /// The correct state then cannot be determined. This implies <see cref="IsUndecided"/>.
    /// </summary>
    public bool IsDisputed { get; init; }
}
