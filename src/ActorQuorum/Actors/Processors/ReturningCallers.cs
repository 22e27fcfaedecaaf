using Akka.Actor;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// Lets an evaluation wait briefly for the callers that the last one has answered. Rounds of outcomes cannot overlap. So busy callers would
/// otherwise split into two groups that take turns, and pay for twice as many rounds.
/// </summary>
internal sealed class ReturningCallers(ActorHost context)
{
    /// <summary>Fewer callers are not worth a delay.</summary>
    private const int MinCallers = 8;

    private static readonly TimeSpan s_maxWait = TimeSpan.FromMilliseconds(2);

    private ITimer? _timer;
    private int _answered;
    private int _expected;

    public void OnAppended(int commands)
    {
        _answered = commands;
        _expected = 0;
    }

    /// <summary>Call this whenever the log is applied. After a wait, this object is sent to the ElectionActor.</summary>
    public bool AreAwaited(int waitingCommands)
    {
        if (_answered >= MinCallers)
        {
            _expected = Math.Min(waitingCommands + _answered, Evaluation.MaxCommands);
            _answered = 0;
            _timer ??= context.Time.CreateTimer(_ => context.Election.Tell(this), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            _timer.Change(s_maxWait, Timeout.InfiniteTimeSpan);
        }

        return waitingCommands < _expected;
    }

    public void OnTimer() => _expected = 0;
}
