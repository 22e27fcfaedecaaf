using ActorQuorum.Actors.Shared;
using Akka.Actor;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// A linger delay (like Kafka's <c>linger.ms</c>) for <see cref="ProcessorGate"/>: the next batch of processor commands waits up to 2 ms
/// for the callers of the previous batch to send their next commands.
/// </summary>
/// <remarks>
/// Batches cannot overlap, so without the delay busy callers would split into two alternating groups, and need twice as many batches.
/// </remarks>
internal sealed class ProcessorBatchLinger(ActorHost host)
{
    /// <summary>Fewer callers are not worth a delay.</summary>
    private const int MinCallers = 8;

    private static readonly TimeSpan s_maxWait = TimeSpan.FromMilliseconds(2);

    private ITimer? _timer;
    private int _previousBatchSize;
    private int _expectedCommands;

    public void OnAppended(int commands)
    {
        _previousBatchSize = commands;
        _expectedCommands = 0;
    }

    /// <summary>
    /// Returns whether the next batch should wait for more commands. Call it whenever the log is fully applied. When the delay expires,
    /// this object is sent to the <see cref="ElectionActor"/>, which calls <see cref="OnTimer"/>.
    /// </summary>
    public bool ShouldWait(int waitingCommands)
    {
        if (_previousBatchSize >= MinCallers)
        {
            _expectedCommands = Math.Min(waitingCommands + _previousBatchSize, ProcessorEvaluation.MaxCommands);
            _previousBatchSize = 0;
            _timer ??= host.Time.CreateTimer(_ => host.Election.Tell(this), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            _timer.Change(s_maxWait, Timeout.InfiniteTimeSpan);
        }

        return waitingCommands < _expectedCommands;
    }

    public void OnTimer() => _expectedCommands = 0;
}
