using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>An actor that must have only one instance at a time. It replies to every message with its system's address.</summary>
internal sealed class Clerk : ReceiveActor
{
    private readonly Runs _runs;
    private readonly string _where = AddressOf(Context.System);

    public Clerk(Runs runs)
    {
        _runs = runs;
        ReceiveAny(_ => Sender.Tell(_where));
    }

    public static string AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress.ToString();

    protected override void PreStart() => _runs.Begin(_where);

    protected override void PostStop() => _runs.End(_where);
}
