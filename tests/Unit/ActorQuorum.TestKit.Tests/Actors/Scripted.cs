using Akka.Actor;

namespace ActorQuorum.TestKit.Tests.Actors;

/// <summary>An actor whose behavior is written in the test.</summary>
internal sealed class Scripted : ReceiveActor
{
    public Scripted(Action<Scripted> behavior) => behavior(this);

    public IActorContext Cell => Context;

    public IActorRef Me => Self;

    public IActorRef From => Sender;

    public static Props That(Action<Scripted> behavior) => Props.Create(() => new Scripted(behavior));

    public static Props Records(ICollection<object> messages) => That(actor => actor.On<object>(messages.Add));

    public void On<T>(Action<T> handle) => Receive(handle);

    public void OnAsync<T>(Func<T, Task> handle) => ReceiveAsync(handle);
}
