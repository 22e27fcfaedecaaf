using ActorQuorum.TestKit.Processes;
using Akka.Actor;

namespace ActorQuorum.TestKit.Actors;

/// <summary>
/// The network of an <see cref="ActorSimulation"/>. It delivers messages between the actors of simulated systems with Akka.Remote's
/// guarantees: at most once, and in order on each link.
/// </summary>
internal sealed class ActorNetwork(Simulation simulation, Action<string> fail)
{
    private readonly Dictionary<string, SimulatedSystem> _systems = [];

    public Links<string> Links { get; } = new(simulation);

    public bool SerializesMessages { get; set; } = true;

    public IEnumerable<SimulatedSystem> Systems => _systems.Values;

    /// <summary>Fails the simulation with this message after the current step.</summary>
    public void Fail(string error) => fail(error);

    public void Add(SimulatedSystem system)
    {
        if (!_systems.TryAdd(system.Name, system))
            throw new ArgumentException($"a system named {system.Name} was already started: use Restart, or another name");
    }

    /// <summary>Sends a message from the currently running system. A message from the test arrives without delay.</summary>
    public void Send(ActorPath to, object message, IActorRef? sender)
    {
        var source = SimulatedProcess.Running?.System.Name;
        var name = to.Address.System;
        if (!_systems.TryGetValue(name, out var target)) fail($"there is no system named {name} for {Describe(message)} to {to}");
        else if (source == name) target.Resolve(to).Tell(message, sender);
        else if (source is null) target.Process?.After(TimeSpan.Zero, () => Deliver(target, to, message, sender));
        else Deliver(source, target, to, message, sender);
    }

    private static string Describe(object message) =>
        (message is ActorSelectionMessage selected ? selected.Message : message).GetType().Name;

    /// <summary>
    /// Puts a message that has arrived into the receiver's mailbox, with a sender reference that is valid in the target system.
    /// </summary>
    private static void Deliver(SimulatedSystem target, ActorPath to, object message, IActorRef? sender) =>
        target.Resolve(to).Tell(message, sender is null or ReplyCollectorRef ? sender : target.Resolve(sender.Path));

    /// <summary>Carries a message across the network, which can lose or delay it.</summary>
    private void Deliver(string source, SimulatedSystem target, ActorPath to, object message, IActorRef? sender)
    {
        var description = $"{sender?.Path.ToString() ?? source} → {to}: {Describe(message)}";
        var sent = SerializesMessages ? TryConvert(() => SerializedMessage.Serialize(message), description) : message;
        if (sent is null) return;
        if (target.Process is not { IsStopped: false } process || Links.IsCut(source, target.Name) || Links.Chance(Links.LostPerThousand))
        {
            simulation.Trace.Add(TraceKind.Fault, $"lost {description}");
            return;
        }

        process.After(Links.RandomDelay(source, target.Name), () =>
        {
            var isCut = Links.IsCut(source, target.Name);
            simulation.Trace.Add(isCut ? TraceKind.Fault : TraceKind.Delivery, isCut ? $"lost {description}" : description);
            if (isCut) return;
            var received = sent is SerializedMessage serialized ? TryConvert(serialized.Deserialize, description) : sent;
            if (received is not null) Deliver(target, to, received, sender);
        });
    }

    /// <summary>Runs a serializer. If it throws, this fails the simulation and returns null.</summary>
    private object? TryConvert(Func<object> convert, string description)
    {
        try
        {
            return convert();
        }
        catch (Exception cause)
        {
            // A serializer can throw any exception, and it must be reported to the test.
            fail($"the message cannot be serialized ({description}): {cause.Message}");
            return null;
        }
    }
}
