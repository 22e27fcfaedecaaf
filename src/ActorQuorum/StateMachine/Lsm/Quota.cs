namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// Decides how much MVCC history fits within a memory or disk quota, which drives automatic compaction. Above 75% of the limit, a
/// compaction should keep only enough history to fill half of the space between the live data and that threshold.
/// </summary>
/// <param name="LimitBytes">The limit.</param>
/// <param name="SizeBytes">Everything that counts toward it.</param>
/// <param name="KeyBytes">The part for the keys and all their versions.</param>
/// <param name="LatestBytes">The part of <paramref name="KeyBytes"/> that a compaction cannot free.</param>
internal readonly record struct Quota(long LimitBytes, long SizeBytes, long KeyBytes, long LatestBytes)
{
    /// <summary>A compaction must be able to free at least 1/32 of the quota, so that compactions stay infrequent.</summary>
    private const int MinGainDivisor = 32;

    public bool IsNear => SizeBytes > HighWaterBytes;

    private long HighWaterBytes => LimitBytes - (LimitBytes / 4);

    /// <summary>
    /// The fraction of the history that a compaction should keep. It is 1 if no compaction is needed, or if it would free too little.
    /// </summary>
    public double FractionToKeep
    {
        get
        {
            var historyBytes = KeyBytes - LatestBytes;
            if (!IsNear || historyBytes < Math.Max(1, LimitBytes / MinGainDivisor)) return 1;

            // Puts are rejected once the quota is reached, so in that case keep no history at all.
            return SizeBytes >= LimitBytes ? 0 : Math.Clamp((HighWaterBytes - LatestBytes) / 2.0 / historyBytes, 0, 1);
        }
    }
}
