using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Fails the recoveries of a cluster at once while that cluster does not answer. Akka runs only a few recoveries at a time. If they all
/// waited for their timeouts, the actors of the other clusters could not start.
/// </summary>
/// <param name="probe">Sends a read that does not pass this gate.</param>
internal sealed class OutageGate(Func<Task> probe)
{
    private readonly Backoff _pauses = Backoff.Quick();

    private QuorumException? _outage;
    private volatile bool _wasAsked;

    public void ThrowIfClosed()
    {
        if (Volatile.Read(ref _outage) is not { } outage) return;
        _wasAsked = true;
        throw new QuorumException(outage.Error, outage.Message, outage) { Cause = outage.Cause };
    }

    public void OnFailed(QuorumException failure)
    {
        if (IsOutage(failure) && Interlocked.CompareExchange(ref _outage, failure, null) is null) _ = Scheduler.Run(ProbeAsync);
    }

    private static bool IsOutage(QuorumException failure) =>
        failure.Error is QuorumError.NoLeader or QuorumError.LeaderUnreachable or QuorumError.TimedOut;

    /// <summary>Opens the gate when the cluster answers, or when nobody has asked during a whole probe.</summary>
    private async Task ProbeAsync()
    {
        try
        {
            do
            {
                _wasAsked = false;
                var probing = probe();
                await probing.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
                if (probing.Exception?.InnerException is not QuorumException failure || !IsOutage(failure)) return;
                await Task.Delay(_pauses.Next(), Scheduler.Time).AnyContext();
            }
            while (_wasAsked);
        }
        finally
        {
            Volatile.Write(ref _outage, null);
        }
    }
}
