using Akka.Actor;

namespace ActorQuorum.TestKit.Actors;

/// <summary>
/// The sender that <see cref="ActorSimulation"/> passes when a test asks an actor. It stores the first reply, because the test has no actor
/// system in which Akka could create a temporary actor.
/// </summary>
internal sealed class ReplyCollectorRef : MinimalActorRef
{
    private static readonly ActorPath s_path = new RootActorPath(new Address("akka", "test")) / "answer";

    public object? Reply { get; private set; }

    public override ActorPath Path => s_path;

    public override IActorRefProvider Provider => throw new NotSupportedException("the test has no actor system");

    protected override void TellInternal(object message, IActorRef sender) => Reply ??= message;
}
