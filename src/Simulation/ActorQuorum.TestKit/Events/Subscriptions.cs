using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Processes;
using Akka.Actor;

namespace ActorQuorum.TestKit.Events;

/// <summary>
/// Publishes the events of a simulated cluster to the test's actors that have subscribed to them. It consumes no random numbers, so
/// subscribing does not change the run.
/// </summary>
internal sealed class Subscriptions(Simulation simulation)
{
    private readonly List<(IActorRef Subscriber, Func<IClusterEvent, bool> Matches)> _all = [];

    public void Add(IActorRef subscriber, Func<IClusterEvent, bool> matches) => _all.Add((subscriber, matches));

    public void Remove(IActorRef subscriber) => _all.RemoveAll(subscription => subscription.Subscriber.Path.Equals(subscriber.Path));

    public void OnRoleChanged(RoleChange change)
    {
        simulation.Trace.AddUnhashed($"Role {change.Node} {change.From} → {change.To} term {change.Term}");
        simulation.Timeline.Note(simulation.Now, change.Node, $"{change.From} → {change.To} in term {change.Term}");
        Publish(change);
    }

    public void OnMessage(string from, string to, PeerMessage message, bool isLost)
    {
        if (_all.Count == 0) return;
        var described = MessageDescriptions.Describe(from, to, message);
        Publish(isLost ? new MessageLost(described) : described);
    }

    private void Publish(IClusterEvent clusterEvent)
    {
        var matching = _all.FindAll(subscription => subscription.Matches(clusterEvent));
        foreach (var (subscriber, _) in matching.DistinctBy(subscription => subscription.Subscriber.Path))
            subscriber.Tell(clusterEvent, ActorRefs.NoSender);
    }
}
