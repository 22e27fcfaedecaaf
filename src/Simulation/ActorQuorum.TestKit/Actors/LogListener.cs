using ActorQuorum.TestKit.Processes;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.TestKit.Actors;

/// <summary>
/// Subscribes to the event stream of a simulated actor system and copies its log events to the simulation's trace, where a failure report
/// can show them. Log lines do not affect the trace hash.
/// </summary>
internal sealed class LogListener(Simulation simulation, ActorSystem system, Action<LogEvent>? forward = null) : MinimalActorRef
{
    public override ActorPath Path { get; } = new RootActorPath(new Address("akka", system.Name)) / "trace";

    public override IActorRefProvider Provider => ((ExtendedActorSystem)system).Provider;

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is not LogEvent log || SimulatedProcess.Running is null) return;
        var cause = log.Cause is null ? "" : $" ({log.Cause.GetType().Name}: {log.Cause.Message})";
        simulation.Trace.AddUnhashed($"{log.LogLevel()} {log.LogSource}: {log.Message}{cause}");
        forward?.Invoke(log);
    }
}
