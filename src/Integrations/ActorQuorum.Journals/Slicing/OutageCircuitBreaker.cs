using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// A circuit breaker for the recovery reads of one cluster of a multi-cluster journal. Akka runs only a limited number of recoveries at a
/// time, so if they all waited for an unavailable cluster, the actors of the other clusters could not start. After a read has failed,
/// further reads fail immediately until a background probe gets a response.
/// </summary>
/// <param name="probe">Sends a read that bypasses this circuit breaker.</param>
internal sealed class OutageCircuitBreaker(Func<Task> probe)
{
    /// <summary>
    /// Above this number of waiting reads, other actors risk being kept from starting, because Akka runs 50 recoveries at a time by
    /// default.
    /// </summary>
    private const int CongestionThreshold = 32;

    /// <summary>Longer than a leader election takes.</summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromSeconds(3);

    private readonly Backoff _backoff = Backoff.Quick();

    private QuorumException? _outage;
    private volatile bool _wasReadAttempted;
    private int _waiting;
    private long _responseCount;

    public void ThrowIfTripped()
    {
        if (Volatile.Read(ref _outage) is not { } outage) return;
        _wasReadAttempted = true;
        throw outage.Wrap();
    }

    /// <summary>
    /// Awaits a read, but fails it before its timeout if many reads are waiting and the cluster responds to none of them.
    /// </summary>
    public async Task<CommandResult> WaitAsync(Task<CommandResult> reading)
    {
        var isCongested = Interlocked.Increment(ref _waiting) > CongestionThreshold;
        try
        {
            while (isCongested && !reading.IsCompleted)
            {
                var responseCount = Volatile.Read(ref _responseCount);
                await ((Task)reading).WaitAsync(s_maxSilence, Scheduler.Time).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
                if (!reading.IsCompleted && responseCount == Volatile.Read(ref _responseCount))
                    throw new QuorumException(QuorumError.TimedOut, $"it has not responded to a read for {s_maxSilence.TotalSeconds} s");
            }

            var result = await reading.AnyContext();
            Interlocked.Increment(ref _responseCount);
            return result;
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }

    public void OnFailed(QuorumException failure)
    {
        if (IsOutage(failure) && Interlocked.CompareExchange(ref _outage, failure, null) is null) _ = Scheduler.Run(ProbeAsync);
    }

    private static bool IsOutage(QuorumException failure) =>
        failure.Error is QuorumError.NoLeader or QuorumError.LeaderUnreachable or QuorumError.TimedOut;

    /// <summary>
    /// Probes the cluster, and lets reads through again when it responds, or when no read was attempted during a whole probe.
    /// </summary>
    private async Task ProbeAsync()
    {
        try
        {
            do
            {
                _wasReadAttempted = false;
                var probing = probe();
                await probing.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
                if (probing.Exception?.InnerException is not QuorumException failure || !IsOutage(failure)) return;
                await _backoff.DelayAsync().AnyContext();
            }
            while (_wasReadAttempted);
        }
        finally
        {
            Volatile.Write(ref _outage, null);
        }
    }
}
