using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Akka.Routing;

namespace ActorQuorum.AkkaHosting.Gates;

/// <summary>
/// The Akka extension that stops singletons and shards from processing messages once their process has lost its lease or leadership. It
/// wraps the mailbox queue of every actor that starts at or below a registered path in a <see cref="GatedQueue"/>, which consults a
/// <see cref="MessageGate"/> before each message.
/// </summary>
/// <remarks>
/// Akka has no public way to intercept the messages of actors whose props and mailboxes the application defines, so this class uses three
/// private fields of Akka 1.5. If they are missing, creating the extension fails, and no actor that needs a gate starts.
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

        // Skip routers. A router bypasses its mailbox, so it would forward the gate's wake-up message to a routee.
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
                // Probe the private field now, so that a missing field fails once instead of once for each actor.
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
