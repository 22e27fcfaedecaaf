using ActorQuorum.Platform.Threads;
using ActorQuorum.Requests;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <summary>Where a node's actors run, and how they reach each other. The simulator replaces all four arguments.</summary>
/// <param name="system">The node's own actor system.</param>
/// <param name="time">The node's only clock. Its timestamps are monotonic.</param>
/// <param name="lifetime">Stops all actors when one of them fails.</param>
/// <param name="startDisk">Starts a disk thread with the given name.</param>
internal sealed class ActorHost(ActorSystem system, TimeProvider time, ActorLifetime lifetime, Func<string, IDiskThread> startDisk)
{
    private readonly long _started = time.GetTimestamp();
    private long _upkeepDueAt = long.MaxValue;
    private long _coreDueAt;
    private long _skippedTime;
    private volatile bool _isQuorumFar;
    private volatile bool _isStorageBusy;
    private volatile bool _isUpkeepBusy;
    private volatile bool _areValuesBeingWritten;

    public TimeProvider Time => time;

    public ActorLifetime Lifetime => lifetime;

    /// <summary>Monotonic time since the node started.</summary>
    public TimeSpan Now => time.GetElapsedTime(_started);

    /// <summary>
    /// Given an actor's mailbox size, returns how many messages the actor may handle in its next turn (see <see cref="TurnActor"/>). If
    /// null, the configured limit applies.
    /// </summary>
    public Func<int, int>? LimitTurn { get; set; }

    /// <summary>Maps an actor's name to its dispatcher. If null, all actors use the default dispatcher.</summary>
    public Func<string, string>? GetDispatcher { get; init; }

    public IActorRef Node { get; set; } = ActorRefs.Nobody;

    public IActorRef Clock { get; set; } = ActorRefs.Nobody;

    public IActorRef Election { get; set; } = ActorRefs.Nobody;

    public IActorRef Storage { get; set; } = ActorRefs.Nobody;

    public IActorRef Upkeep { get; set; } = ActorRefs.Nobody;

    /// <summary>The write to the log that is under way.</summary>
    public Round LogWrite { get; } = new();

    /// <summary>Whether this leader's rounds spend their time in the network, where they can overlap.</summary>
    public bool IsQuorumFar { get => _isQuorumFar; set => _isQuorumFar = value; }

    /// <summary>Whether the StorageActor wants a tick. It says so after each turn, and the ClockActor clears the flag.</summary>
    public bool IsStorageBusy { get => _isStorageBusy; set => _isStorageBusy = value; }

    /// <summary>The same for the UpkeepActor.</summary>
    public bool IsUpkeepBusy { get => _isUpkeepBusy; set => _isUpkeepBusy = value; }

    /// <summary>When the UpkeepActor wants a tick although it is idle.</summary>
    public TimeSpan UpkeepDueAt
    {
        get => new(Volatile.Read(ref _upkeepDueAt));
        set => Volatile.Write(ref _upkeepDueAt, value.Ticks);
    }

    /// <summary>When the core's next heartbeat or election is due.</summary>
    public TimeSpan CoreDueAt
    {
        get => new(Volatile.Read(ref _coreDueAt));
        set => Volatile.Write(ref _coreDueAt, value.Ticks);
    }

    /// <summary>The total time of the ticks that <see cref="IdleTicks"/> has left out.</summary>
    public TimeSpan SkippedTime
    {
        get => new(Volatile.Read(ref _skippedTime));
        set => Volatile.Write(ref _skippedTime, value.Ticks);
    }

    /// <summary>Whether the UpkeepActor knows that new values are waiting. The StorageActor sets it when it wakes that actor.</summary>
    public bool AreValuesBeingWritten
    {
        get => _areValuesBeingWritten;
        set => _areValuesBeingWritten = value;
    }

    /// <summary>The approximate size of each actor's mailbox.</summary>
    public IEnumerable<(string Actor, int Waiting)> Mailboxes =>
        new[] { Node, Clock, Election, Storage, Upkeep }
            .OfType<ActorRefWithCell>()
            .Select(actor => (actor.Path.Name, actor.Underlying.NumberOfMessages));

    public IDiskThread StartDisk(string name) => startDisk(name);

    public IActorRef Start(string name, Func<ActorBase> create)
    {
        var props = Props.CreateBy(new Producer(create, lifetime));
        return system.ActorOf(GetDispatcher is { } getDispatcher ? props.WithDispatcher(getDispatcher(name)) : props, name);
    }

    private sealed class Producer(Func<ActorBase> create, ActorLifetime lifetime) : IIndirectActorProducer
    {
        public Type ActorType => typeof(ActorBase);

        public ActorBase Produce()
        {
            try
            {
                return create();
            }
            catch (Exception cause)
            {
                // Stop the whole node. Akka would stop only this actor, leaving the other actors waiting for it.
                lifetime.Fail(cause);
                throw;
            }
        }

        public void Release(ActorBase actor)
        {
        }
    }
}
