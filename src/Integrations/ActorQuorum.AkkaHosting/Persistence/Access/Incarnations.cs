using System.Runtime.CompilerServices;
using ActorQuorum.Journals.PersistenceIds;
using Akka.Actor;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>
/// Maps each persistent actor to its current <see cref="Incarnation"/> (the plugins' state for one run of the actor, from its recovery
/// until it stops or restarts), so that the journal and the snapshot store share that state.
/// </summary>
/// <remarks>
/// Akka passes only a persistence ID to the plugin methods, so the plugins take the actor from the message that they are handling. An entry
/// lives as long as the actor's reference.
/// </remarks>
internal static class Incarnations
{
    private static readonly ConditionalWeakTable<IActorRef, Incarnation> s_current = [];

    /// <summary>
    /// Incarnations that have loaded a snapshot but not begun a replay. A running actor can also load a snapshot, so an incarnation becomes
    /// current only when a replay follows the load.
    /// </summary>
    private static readonly ConditionalWeakTable<IActorRef, Incarnation> s_loaded = [];

    /// <summary>
    /// Whether the sender may be a persistent actor. That cannot be ruled out for a remote actor, or for a stopped one, whose props have
    /// the type <see cref="ActorBase"/>.
    /// </summary>
    public static bool MayBePersistent(IActorRef? actor) => actor switch
    {
        ActorRefWithCell local => local.Underlying.Props?.Type is not { } type
            || type == typeof(ActorBase) || type.IsAssignableTo(typeof(Eventsourced)),
        _ => actor is IActorRefScope { IsLocal: false },
    };

    public static Incarnation BeginLoad(IActorRef actor, string persistenceId)
    {
        var incarnation = new Incarnation(persistenceId);
        if (IsLocalAndPersistent(actor)) s_loaded.AddOrUpdate(actor, incarnation);
        return incarnation;
    }

    /// <summary>
    /// Begins a recovery, and makes its incarnation the actor's current one. It continues the incarnation that has loaded the snapshot, if
    /// any. Operations that began before the actor restarted keep using the previous <see cref="Incarnation"/> object.
    /// </summary>
    public static Incarnation BeginReplay(IActorRef actor, string persistenceId)
    {
        if (!s_loaded.Remove(actor, out var incarnation) || incarnation.PersistenceId != persistenceId) incarnation = new(persistenceId);
        if (IsLocalAndPersistent(actor)) s_current.AddOrUpdate(actor, incarnation);
        return incarnation;
    }

    /// <summary>
    /// Returns the actor's current incarnation, or null if the sender is not a local persistent actor or has a different persistence ID.
    /// </summary>
    public static Incarnation? Find(IActorRef? actor, string persistenceId) =>
        actor is not null && s_current.TryGetValue(actor, out var found) && found.PersistenceId == persistenceId ? found : null;

    /// <summary>Lists the actors of an actor system that have recovered from an ActorQuorum journal, and have not stopped.</summary>
    public static IEnumerable<RunningActor> ListRunning(ActorSystem system) => s_current
        .Select(pair => new RunningActor((ActorRefWithCell)pair.Key, pair.Value))
        .Where(running => running.Actor.Underlying.System == system && running.Incarnation.Journal is not null && running.IsCurrent);

    private static bool IsLocalAndPersistent(IActorRef actor) => actor is ActorRefWithCell && MayBePersistent(actor);
}

/// <summary>A local persistent actor with the incarnation that it had when it was found.</summary>
internal readonly record struct RunningActor(ActorRefWithCell Actor, Incarnation Incarnation)
{
    /// <summary>Whether the actor has neither stopped nor begun another recovery since.</summary>
    public bool IsCurrent => !Actor.Underlying.IsTerminated && Incarnations.Find(Actor, Incarnation.PersistenceId) == Incarnation;
}
