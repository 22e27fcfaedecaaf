namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>
/// Checks that fencing tokens never fall: a token exceeds each one that was issued before it was requested, by the same cluster, by a
/// cluster that this one replaces, or to the same application.
/// </summary>
/// <remarks>
/// A write to a second cluster can have a lower token. <see cref="SplitBrainOracle"/> decides whether its client could know better.
/// </remarks>
internal sealed class TokenOracle
{
    private readonly List<Write> _writes = [];

    public void OnAcknowledged(Write write)
    {
        var higher = _writes.FindLast(earlier => earlier.Token >= write.Token && earlier.EndedAt < write.StartedAt
            && (write.Cluster.Continues(earlier.Cluster) || earlier.Application == write.Application));
        if (higher is not null) throw ViolationException.TokenFell($"{write}, after {higher}");
        _writes.Add(write);
    }
}
