using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace ActorQuorum.TestKit.Processes;

/// <summary>
/// The Akka.NET scheduler of a <see cref="SimulatedProcess"/>, which delivers scheduled messages and actions in virtual time. Akka
/// instantiates this class from the configuration.
/// </summary>
internal sealed class SimulatedScheduler(Config settings, ILoggingAdapter log)
    : SchedulerBase(settings, log), IDateTimeOffsetNowTimeProvider
{
    private readonly SimulatedProcess _process = SimulatedProcess.Current;

    public override TimeSpan MonotonicClock => TimeSpan.FromTicks(_process.Clock.GetTimestamp());

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => _process.Clock.GetUtcNow();

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Once(delay, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Repeatedly(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) => Once(delay, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Once(delay, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Repeatedly(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        Repeatedly(initialDelay, interval, action.Run, cancelable);

    private void Once(TimeSpan delay, Action action, ICancelable? cancelable) => _process.After(_process.Clock.ToVirtual(delay), () =>
    {
        if (cancelable?.IsCancellationRequested != true) action();
    });

    private void Repeatedly(TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable) => Once(delay, () =>
    {
        action();
        Repeatedly(interval, interval, action, cancelable);
    }, cancelable);
}
