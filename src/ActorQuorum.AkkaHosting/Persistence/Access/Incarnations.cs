using System.Runtime.CompilerServices;
using ActorQuorum.Journals.Ids;
using Akka.Actor;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>
/// Lets the journal and the snapshot store of an actor share its <see cref="Incarnation"/>. Akka gives the plugins only persistence ids,
/// but their messages name the actor. An entry lives as long as the actor's reference.
/// </summary>
internal static class Incarnations
{
    private static readonly ConditionalWeakTable<IActorRef, Incarnation> s_current = [];

    /// <summary>An actor that has stopped has the type <see cref="ActorBase"/>.</summary>
    public static bool MayBePersistent(IActorRef? actor) => actor switch
    {
        ActorRefWithCell local => local.Underlying.Props?.Type is not { } type
            || type == typeof(ActorBase) || type.IsAssignableTo(typeof(Eventsourced)),
        _ => actor is IActorRefScope { IsLocal: false },
    };

    /// <summary>Begins a recovery. What the actor's previous incarnation has left in progress keeps its own entry.</summary>
    public static Incarnation Begin(IActorRef actor, string persistenceId)
    {
        var incarnation = new Incarnation(persistenceId);
        if (actor is ActorRefWithCell && MayBePersistent(actor)) s_current.AddOrUpdate(actor, incarnation);
        return incarnation;
    }

    /// <summary>Returns the incarnation that has just loaded its snapshot, or begins one.</summary>
    public static Incarnation BeginReplay(IActorRef actor, string persistenceId) =>
        Find(actor, persistenceId) is { Journal: null } loaded ? loaded : Begin(actor, persistenceId);

    /// <summary>Returns null for a tool, and for the id of another actor.</summary>
    public static Incarnation? Find(IActorRef? actor, string persistenceId) =>
        actor is not null && s_current.TryGetValue(actor, out var found) && found.PersistenceId == persistenceId ? found : null;
}
