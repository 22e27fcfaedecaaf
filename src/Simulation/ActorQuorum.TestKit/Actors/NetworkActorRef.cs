using ActorQuorum.TestKit.Processes;
using Akka.Actor;
using Akka.Dispatch.SysMsg;

namespace ActorQuorum.TestKit.Actors;

/// <summary>
/// A reference to an actor in any simulated system. Messages use the simulated network, unless sender and receiver are in the same system.
/// </summary>
internal sealed class NetworkActorRef(ActorNetwork network, ActorPath path) : MinimalActorRef
{
    public override ActorPath Path => path;

    public override bool IsLocal => false;

    /// <summary>The calling system's provider, in which Akka's Ask creates the temporary actor that receives the reply.</summary>
    public override IActorRefProvider Provider =>
        SimulatedProcess.Running is { } process
            ? ((ExtendedActorSystem)process.System).Provider
            : throw new InvalidOperationException($"a test cannot wait for {path} in real time: use ActorSimulation.Ask");

    public override void SendSystemMessage(ISystemMessage message)
    {
        if (message is Watch) network.Fail($"{path} cannot be watched from another system: death watch works only within a system");
    }

    protected override void TellInternal(object message, IActorRef sender) => network.Send(path, message, sender);
}
