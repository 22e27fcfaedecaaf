using System.Diagnostics;

namespace ActorQuorum.Node;

/// <summary>A limited wait for requests during a graceful stop. It ends early without a quorum, because no request could finish.</summary>
internal sealed class DrainWait(IQuorumNode node, TimeSpan timeout, CancellationToken cancellationToken)
{
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(10);

    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private long _leaderSeenAt = Stopwatch.GetTimestamp();

    /// <summary>The default is long enough for an election with the default timeouts.</summary>
    public TimeSpan MaxTimeWithoutLeader { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Returns false if the wait ended before the condition was true.</summary>
    public async Task<bool> UntilAsync(Func<bool> condition)
    {
        while (!condition())
        {
            if (!node.Status.Leader.IsNone) _leaderSeenAt = Stopwatch.GetTimestamp();
            if (cancellationToken.IsCancellationRequested || node.Completion.IsCompleted
                || IServedNode.Of(node) is QuorumNode { ReachesQuorum: false }
                || Stopwatch.GetElapsedTime(_leaderSeenAt) > MaxTimeWithoutLeader || Stopwatch.GetElapsedTime(_startedAt) > timeout)
                return false;
            await Task.Delay(Period, CancellationToken.None).ConfigureAwait(false);
        }

        return true;
    }
}
