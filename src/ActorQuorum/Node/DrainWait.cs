namespace ActorQuorum.Node;

/// <summary>
/// Polls for a condition during a graceful shutdown, such as all requests having completed, up to a timeout. The wait ends early when the
/// cluster has no quorum or leader, because no request could then complete.
/// </summary>
internal sealed class DrainWait(IQuorumNode node, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
{
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(10);

    private readonly long _startedAt = time.GetTimestamp();
    private long _leaderSeenAt = time.GetTimestamp();

    /// <summary>How long to keep waiting without a leader. The default is long enough for an election with the default timeouts.</summary>
    public TimeSpan MaxTimeWithoutLeader { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Returns the time to allow for a leadership transfer: one election timeout for the transfer and two for the election, within 1 to 10
    /// seconds.
    /// </summary>
    public static TimeSpan GetTransferTimeout(TimeSpan electionTimeout) =>
        TimeSpan.FromSeconds(Math.Clamp(3 * electionTimeout.TotalSeconds, 1, 10));

    /// <summary>Returns false if the wait ended before the condition was true.</summary>
    public async Task<bool> UntilAsync(Func<bool> condition)
    {
        while (!condition())
        {
            if (!node.Status.Leader.IsNone) _leaderSeenAt = time.GetTimestamp();
            if (cancellationToken.IsCancellationRequested || node.Completion.IsCompleted
                || IServedNode.Of(node) is QuorumNode { ReachesQuorum: false }
                || time.GetElapsedTime(_leaderSeenAt) > MaxTimeWithoutLeader || time.GetElapsedTime(_startedAt) > timeout)
                return false;
            await Task.Delay(Period, CancellationToken.None).ConfigureAwait(false);
        }

        return true;
    }
}
