using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>An actor that must have only one instance at a time. It replies to every message with its system's address.</summary>
internal sealed class Clerk : ReceiveActor
{
    private readonly InstanceTracker _runs;
    private readonly string _address = GetAddress(Context.System);

    public Clerk(InstanceTracker runs)
    {
        _runs = runs;
        ReceiveAny(_ => Sender.Tell(_address));
    }

    public static string GetAddress(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress.ToString();

    protected override void PreStart() => _runs.Begin(_address);

    protected override void PostStop() => _runs.End(_address);
}
