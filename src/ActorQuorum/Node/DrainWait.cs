namespace ActorQuorum.Node;

/// <summary>A limited wait for requests during a graceful stop. It ends early without a quorum, because no request could finish.</summary>
internal sealed class DrainWait(IQuorumNode node, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
{
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(10);

    private readonly long _startedAt = time.GetTimestamp();
    private long _leaderSeenAt = time.GetTimestamp();

    /// <summary>The default is long enough for an election with the default timeouts.</summary>
    private TimeSpan MaxTimeWithoutLeader { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The transfer may take one election timeout, and the election two.</summary>
    public static TimeSpan GetHandOverTimeout(TimeSpan electionTimeout) =>
        TimeSpan.FromSeconds(Math.Clamp(3 * electionTimeout.TotalSeconds, 1, 10));

    /// <summary>A wait that goes on without a leader, because the election is part of the hand-over.</summary>
    public static DrainWait ForHandOver(IQuorumNode node, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken) =>
        new(node, timeout, time, cancellationToken) { MaxTimeWithoutLeader = timeout };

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
