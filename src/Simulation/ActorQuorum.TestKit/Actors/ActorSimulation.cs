using System.Runtime.CompilerServices;
using ActorQuorum.TestKit.Actors;
using ActorQuorum.TestKit.Processes;
using Akka.Actor;
using Akka.Configuration;

namespace ActorQuorum.TestKit;

/// <summary>
/// Runs ordinary Akka.NET actor systems on a single thread in virtual time. The systems can crash and pause, and the network can
/// fail. A seed determines the order in which actors run and the behavior of the network, so the same seed always produces the
/// same run.
/// </summary>
public sealed partial class ActorSimulation
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan s_realTimeWait = TimeSpan.FromMilliseconds(50);
    private readonly List<(Func<bool> Holds, string Text)> _invariants = [];

    /// <summary>Creates an empty simulation.</summary>
    /// <param name="seed">Determines all random choices.</param>
    public ActorSimulation(long seed)
    {
        Seed = seed;
        Random = new(unchecked((int)seed));

        // Sorting runnable mailboxes by actor path makes the order reproducible. The step limit detects actors that loop without letting
        // time pass.
        Core = new((ulong)seed) { Order = AkkaInternals.CompareByPath, MaxStepsPerMoment = 100_000 };
        Network = new(Core, Fail);
        Time = new SystemTime(Core);
    }

    /// <summary>The seed of this run.</summary>
    public long Seed { get; }

    /// <summary>A seeded random number generator for the test and its actors.</summary>
    public Random Random { get; }

    /// <summary>The virtual time since the start.</summary>
    public TimeSpan Now => Core.Now;

    /// <summary>
    /// The virtual clock, for actors that take a <see cref="TimeProvider"/>. <c>Task.Delay(delay, Time)</c> waits in virtual time.
    /// </summary>
    public TimeProvider Time { get; }

    /// <summary>A hash of all events so far. Two runs with the same hash were identical.</summary>
    public ulong TraceHash => Core.Trace.Hash;

    /// <summary>The writer that receives one line per event, or null to disable tracing.</summary>
    public TextWriter? Trace
    {
        get => Core.Trace.Writer;
        set => Core.Trace.Writer = value;
    }

    /// <summary>
    /// Whether Akka serializes messages between systems, as it does in production. This detects types that cannot be serialized.
    /// Without serialization, an actor reference inside a message bypasses the simulated network.
    /// </summary>
    public bool SerializeMessages
    {
        get => Network.SerializesMessages;
        set => Network.SerializesMessages = value;
    }

    /// <summary>The maximum latency of a message between two systems; 2 ms by default.</summary>
    public TimeSpan MaxLatency
    {
        get => Network.Links.MaxLatency;
        set => Network.Links.MaxLatency = value;
    }

    /// <summary>The number of messages between systems that are lost, per thousand; zero by default.</summary>
    public int LostPerThousand
    {
        get => Network.Links.LostPerThousand;
        set => Network.Links.LostPerThousand = value;
    }

    internal Simulation Core { get; }

    internal ActorNetwork Network { get; }

    /// <summary>Runs a test with the seeds from 1 to <paramref name="seeds"/>, each in its own simulation, until one fails.</summary>
    /// <param name="seeds">The number of seeds.</param>
    /// <param name="test">The test.</param>
    /// <exception cref="SimulationFailedException">The test failed. The exception contains the seed.</exception>
    public static void TrySeeds(int seeds, Action<ActorSimulation> test)
    {
        for (var seed = 1; seed <= seeds; seed++) Replay(seed, test);
    }

    /// <summary>Runs a test with one seed.</summary>
    /// <param name="seed">The seed, for example from an exception.</param>
    /// <param name="test">The test to run.</param>
    /// <param name="trace">The writer that receives one line per event, or null to disable tracing.</param>
    /// <exception cref="SimulationFailedException">The test failed.</exception>
    public static void Replay(long seed, Action<ActorSimulation> test, TextWriter? trace = null)
    {
        ArgumentNullException.ThrowIfNull(test);
        var simulation = new ActorSimulation(seed) { Trace = trace };
        try
        {
            test(simulation);
        }
        catch (Exception cause) when (cause is not SimulationFailedException)
        {
            throw simulation.CreateFailure(cause.Message, cause);
        }
    }

    /// <summary>Starts an actor system.</summary>
    /// <param name="name">The system's name: letters, digits and dashes.</param>
    /// <param name="start">Creates the system's initial actors, now and after each restart.</param>
    /// <param name="config">
    /// Akka settings, such as serializers. The simulator overrides the settings for threads, time, logging and remoting.
    /// </param>
    /// <returns>The system. You can crash, restart or pause it.</returns>
    public SimulatedSystem Start(string name, Action<ActorSystem> start, Config? config = null)
    {
        ArgumentNullException.ThrowIfNull(start);
        var system = new SimulatedSystem(this, name, Network.Systems.Count() + 1, start, config);
        Network.Add(system);
        system.Start();
        return system;
    }

    /// <summary>Returns an actor reference that can be used from any system and stays valid across restarts.</summary>
    /// <param name="system">The name of the actor's system, which need not be running yet.</param>
    /// <param name="path">The actor's path, such as <c>/user/counter</c>.</param>
    /// <returns>The reference. Messages from other systems use the simulated network; those from the test are not delayed.</returns>
    public IActorRef Find(string system, string path)
    {
        if (ActorPath.TryParse($"akka://{system}{path}", out var parsed) && path is ['/', ..])
            return new NetworkActorRef(Network, parsed);
        throw new ArgumentException($"{path} is not the path of an actor, such as /user/counter", nameof(path));
    }

    /// <summary>Sends a message to an actor and runs the simulation until the reply arrives.</summary>
    /// <typeparam name="T">The type of the reply.</typeparam>
    /// <param name="actor">The actor.</param>
    /// <param name="question">The message. The actor replies to its <c>Sender</c>.</param>
    /// <param name="within">The timeout in virtual time; one minute by default.</param>
    /// <returns>The reply.</returns>
    /// <exception cref="SimulationFailedException">No reply arrived in time, or the reply has a different type.</exception>
    public T Ask<T>(IActorRef actor, object question, TimeSpan? within = null)
    {
        ArgumentNullException.ThrowIfNull(question);
        var receiver = new ReplyCollectorRef();
        actor.Tell(question, receiver);
        RunUntil(() => receiver.Reply is not null, within, $"{actor.Path} replies to {question.GetType().Name}");
        return receiver.Reply is T reply
            ? reply
            : throw CreateFailure($"{actor.Path} replied with {receiver.Reply}, which is not a {typeof(T).Name}");
    }

    /// <summary>Cuts the network between these systems and all others. Systems on the same side can still reach each other.</summary>
    /// <param name="side">The systems on one side.</param>
    public void Partition(params SimulatedSystem[] side)
    {
        TraceFault($"partition: {string.Join(", ", side.AsEnumerable())} alone");
        foreach (var inside in side)
        {
            foreach (var outside in Network.Systems.Except(side))
            {
                Network.Links.Cut(inside.Name, outside.Name);
                Network.Links.Cut(outside.Name, inside.Name);
            }
        }
    }

    /// <summary>Removes all partitions, stops message loss and restores the default latency.</summary>
    public void Heal()
    {
        TraceFault("the network heals");
        Network.Links.Heal();
    }

    /// <summary>Checks a condition after each step from now on.</summary>
    /// <param name="condition">The condition. It can read data that the test shares with its actors.</param>
    /// <param name="text">Describes the condition in the exception message; defaults to its source text.</param>
    public void Always(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string text = "") =>
        _invariants.Add((condition, text));

    /// <summary>Runs the systems for some virtual time.</summary>
    /// <param name="duration">The virtual time to run.</param>
    /// <exception cref="SimulationFailedException">An <see cref="Always"/> condition failed, or an actor used real time.</exception>
    public void RunFor(TimeSpan duration) => Run(static () => false, duration);

    /// <summary>Runs the systems until a condition is true.</summary>
    /// <param name="condition">The condition.</param>
    /// <param name="within">The timeout in virtual time; one minute by default.</param>
    /// <param name="text">Describes the condition in the exception message; defaults to its source text.</param>
    /// <exception cref="SimulationFailedException">
    /// The timeout expired, an <see cref="Always"/> condition failed, or an actor used real time.
    /// </exception>
    public void RunUntil(Func<bool> condition, TimeSpan? within = null, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        var timeout = within ?? s_timeout;
        if (Run(condition, timeout)) return;

        // An actor may be waiting for a task that runs in real time. Wait briefly for that task, because its completion produces a
        // more specific error than the timeout.
        SpinWait.SpinUntil(() => _error is not null, s_realTimeWait);
        ThrowIfFailed();
        throw CreateFailure(FormattableString.Invariant($"did not happen within {timeout.TotalSeconds} s: {text}"));
    }
}
