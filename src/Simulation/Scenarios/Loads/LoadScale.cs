namespace ActorQuorum.Proofs.Loads;

/// <summary>
/// The size limits within which a <see cref="LoadShape"/> (a load test's random parameters) is chosen: tiny in the simulator, and realistic
/// for real processes.
/// </summary>
/// <param name="RequestBytes">The nodes' <c>limits.request-size</c>. No generated request is larger.</param>
/// <param name="MinDiskBytes">The smallest disk.</param>
/// <param name="MaxDiskBytes">The largest disk.</param>
internal sealed record LoadScale(int RequestBytes, long MinDiskBytes, long MaxDiskBytes)
{
    /// <summary>The bytes of a request that keys and values may take. The rest is for its headers and its lease.</summary>
    public int PayloadBytes => RequestBytes - 256;
}
