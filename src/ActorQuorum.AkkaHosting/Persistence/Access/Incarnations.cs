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

    /// <summary>A running actor can load a snapshot too. So a load counts only when a replay follows it.</summary>
    private static readonly ConditionalWeakTable<IActorRef, Incarnation> s_loaded = [];

    /// <summary>An actor that has stopped has the type <see cref="ActorBase"/>.</summary>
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

    /// <summary>Begins a recovery. Unfinished work of the actor's previous incarnation keeps its own entry.</summary>
    public static Incarnation BeginReplay(IActorRef actor, string persistenceId)
    {
        if (!s_loaded.Remove(actor, out var incarnation) || incarnation.PersistenceId != persistenceId) incarnation = new(persistenceId);
        if (IsLocalAndPersistent(actor)) s_current.AddOrUpdate(actor, incarnation);
        return incarnation;
    }

    /// <summary>Returns null for a tool, and for the id of another actor.</summary>
    public static Incarnation? Find(IActorRef? actor, string persistenceId) =>
        actor is not null && s_current.TryGetValue(actor, out var found) && found.PersistenceId == persistenceId ? found : null;

    private static bool IsLocalAndPersistent(IActorRef actor) => actor is ActorRefWithCell && MayBePersistent(actor);
}
