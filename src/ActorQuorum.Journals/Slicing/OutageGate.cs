using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Fails the recoveries of a cluster at once while that cluster does not answer. Akka runs only a few recoveries at a time. If they all
/// waited for their timeouts, the actors of the other clusters could not start.
/// </summary>
/// <param name="probe">Sends a read that does not pass this gate.</param>
internal sealed class OutageGate(Func<Task> probe)
{
    /// <summary>Akka runs 50 recoveries at a time by default. So many waiting ones begin to keep others from starting.</summary>
    private const int CrowdedReads = 32;

    /// <summary>It outlasts an election.</summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromSeconds(3);

    private readonly Backoff _pauses = Backoff.Quick();

    private QuorumException? _outage;
    private volatile bool _wasAsked;
    private int _waiting;
    private long _answers;

    public void ThrowIfClosed()
    {
        if (Volatile.Read(ref _outage) is not { } outage) return;
        _wasAsked = true;
        throw new QuorumException(outage.Error, outage.Message, outage) { Cause = outage.Cause };
    }

    /// <summary>Gives a read up before its timeout, if many wait for a cluster that answers none.</summary>
    public async Task<CommandResult> WaitAsync(Task<CommandResult> reading)
    {
        var isCrowded = Interlocked.Increment(ref _waiting) > CrowdedReads;
        try
        {
            while (isCrowded && !reading.IsCompleted)
            {
                var answers = Volatile.Read(ref _answers);
                await ((Task)reading).WaitAsync(s_maxSilence, Scheduler.Time).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
                if (!reading.IsCompleted && answers == Volatile.Read(ref _answers))
                    throw new QuorumException(QuorumError.TimedOut, $"it has not responded to a read for {s_maxSilence.TotalSeconds} s");
            }

            var result = await reading.AnyContext();
            Interlocked.Increment(ref _answers);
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
