using System.Collections.Immutable;

namespace ActorQuorum.Platform.Metrics;

/// <summary>The part of a <see cref="DurationTally"/> from the last one to two periods. Any thread can read it.</summary>
internal sealed class RecentDurations
{
    private static readonly TimeSpan s_period = TimeSpan.FromMinutes(5);

    private volatile IReadOnlyList<long> _older = [];
    private IReadOnlyList<long> _newer = [];
    private TimeSpan _nextAt;

    public void Follow(DurationTally tally, TimeSpan now)
    {
        if (now < _nextAt) return;
        _older = _newer;
        (_newer, _nextAt) = (tally.Counts, now + s_period);
    }

    /// <summary>Returns the recent counts, or all counts if none are recent.</summary>
    public ImmutableArray<long> GetCounts(DurationTally tally)
    {
        var (older, all) = (_older, tally.Counts);
        ImmutableArray<long> recent = [.. all.Zip(older, (after, before) => after - before)];
        return recent.Any(count => count > 0) ? recent : all;
    }
}
