using ActorQuorum.TestKit.Programs;
using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Tests.Simulation;

/// <summary>An actor that must be unique. It checks no lease itself, so only its gate can hold back its timer messages.</summary>
internal sealed class Worker(LockTenure holder, Action<LockTenure> work, Action onStopped, TimeSpan lifetime) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(25);

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer("work", "work", TimeSpan.Zero, s_interval);
        Timers.StartSingleTimer("stop", "stop", lifetime);
    }

    protected override void OnReceive(object message)
    {
        // A supervisor would catch a violation, so it is passed to the program.
        holder.Program.Run(() => work(holder));
        if (message is "stop") Context.Stop(Self);
    }

    protected override void PostStop() => onStopped();
}
