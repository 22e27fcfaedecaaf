using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Akka.Routing;

namespace ActorQuorum.AkkaHosting.Gates;

/// <summary>Puts a <see cref="MessageGate"/> in front of every actor that starts at or below a registered path.</summary>
/// <remarks>
/// Akka has no public way to intercept the messages of actors whose props and mailboxes belong to the program. So this class uses three
/// private fields of Akka 1.5. If they are missing, nothing that needs a gate starts.
/// </remarks>
internal sealed class ActorGates : ActorProducerPluginBase, IExtension
{
    private readonly ConcurrentDictionary<ActorPath, MessageGate> _gates = new();

    public static ActorGates For(ActorSystem system) => system.WithExtension<ActorGates, Provider>();

    /// <summary>Applies a gate to the actors that start from now on.</summary>
    public void Add(ActorPath root, MessageGate gate) => _gates[root] = gate;

    /// <summary>Stops applying a gate to new actors. Running actors keep it.</summary>
    public void Remove(ActorPath root, MessageGate gate) => _gates.TryRemove(new(root, gate));

    /// <summary>Akka calls this on the actor's thread, after the constructor and before the first message.</summary>
    public override void AfterIncarnated(ActorBase actor, IActorContext context)
    {
        if (context is not ActorCell { Mailbox: { MessageQueue: not GatedQueue } mailbox } cell) return;

        // A router forwards messages without its mailbox, so it would pass the gate's own message on to a routee.
        if (context.Props.RouterConfig is not (null or NoRouter)) return;
        for (var path = context.Self.Path; path is not null and not RootActorPath; path = path.Parent)
        {
            if (!_gates.TryGetValue(path, out var gate) || context.Self.Equals(gate.Owner)) continue;
            Volatile.Write(ref GetQueue(mailbox), new GatedQueue(mailbox.MessageQueue, gate, cell));
            return;
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<MessageQueue>k__BackingField")]
    private static extern ref IMessageQueue GetQueue(Mailbox mailbox);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_plugins")]
    private static extern ref List<IActorProducerPlugin> GetPlugins(ActorProducerPipelineResolver resolver);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_pipelines")]
    private static extern ref ConcurrentDictionary<Type, ActorProducerPipeline> GetPipelines(ActorProducerPipelineResolver resolver);

    private sealed class Provider : ExtensionIdProvider<ActorGates>
    {
        public override ActorGates CreateExtension(ExtendedActorSystem system)
        {
            var gates = new ActorGates();
            try
            {
                // Fail here once, instead of once for each actor.
                _ = GetQueue(system.Mailboxes.DeadLetterMailbox);

                // The resolver's Register method is not safe while other actors start, and skips actor types that were already used.
                var resolver = system.ActorPipelineResolver;
                Volatile.Write(ref GetPlugins(resolver), [.. GetPlugins(resolver), gates]);
                GetPipelines(resolver).Clear();
            }
            catch (MissingFieldException error)
            {
                throw new NotSupportedException(
                    $"With Akka {typeof(Mailbox).Assembly.GetName().Version}, a singleton could handle old messages after a pause. "
                    + "Upgrade ActorQuorum.",
                    error);
            }

            return gates;
        }
    }
}
