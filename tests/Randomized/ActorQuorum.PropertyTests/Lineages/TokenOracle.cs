namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>
/// Checks that fencing tokens never fall: a token exceeds each one that was issued before it was requested, by the same cluster, by a
/// cluster that this one replaces, or to the same application.
/// </summary>
/// <remarks>
/// A write to a second cluster can have a lower token. <see cref="SplitBrainOracle"/> decides whether its client could know better.
/// The only exception to the rule is in docs/reference/recovery.md: a replaced cluster that is rolled back to its files skips past the
/// tokens of its replacement, which cannot know that when it returns.
/// </remarks>
internal sealed class TokenOracle
{
    private readonly List<Write> _writes = [];

    public void OnAcknowledged(Write write)
    {
        var higher = _writes.FindLast(earlier => earlier.Token >= write.Token && earlier.EndedAt < write.StartedAt
            && (write.Cluster.Continues(earlier.Cluster) || earlier.Application == write.Application)
            && earlier.EndedAt <= earlier.Cluster.RolledBackAfter.GetValueOrDefault(write.Cluster, TimeSpan.MaxValue));
        if (higher is not null) throw ViolationException.TokenFell($"{write}, after {higher}");
        _writes.Add(write);
    }
}
