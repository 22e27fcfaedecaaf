using ActorQuorum.Platform.Threads;
using ActorQuorum.Requests;
using Akka.Actor;

namespace ActorQuorum.Actors.Shared;

/// <summary>
/// The environment that the five actors of a node share: their actor system, clock and disk threads, references to each other, and a few
/// thread-safe flags that save messages. The deterministic simulator replaces all four arguments with fakes.
/// </summary>
/// <param name="system">The node's own actor system.</param>
/// <param name="time">The node's only clock. Its timestamps are monotonic.</param>
/// <param name="lifetime">Stops all actors when one of them fails.</param>
/// <param name="startDisk">Starts a disk thread with the given name.</param>
internal sealed class ActorHost(ActorSystem system, TimeProvider time, ActorLifetime lifetime, Func<string, IDiskThread> startDisk)
{
    private readonly long _started = time.GetTimestamp();
    private long _maintenanceDueAt = long.MaxValue;
    private long _coreDueAt;
    private long _skippedTime;

    public TimeProvider Time => time;

    public ActorLifetime Lifetime => lifetime;

    /// <summary>Monotonic time since the node started.</summary>
    public TimeSpan Now => time.GetElapsedTime(_started);

    /// <summary>
    /// Given an actor's mailbox size, returns how many messages the actor may handle in its next mailbox batch (see
    /// <see cref="TurnActor"/>). If null, the configured limit applies.
    /// </summary>
    public Func<int, int>? LimitTurn { get; set; }

    /// <summary>Maps an actor's name to its dispatcher. If null, all actors use the default dispatcher.</summary>
    public Func<string, string>? GetDispatcher { get; init; }

    public IActorRef Node { get; set; } = ActorRefs.Nobody;

    public IActorRef Clock { get; set; } = ActorRefs.Nobody;

    public IActorRef Election { get; set; } = ActorRefs.Nobody;

    public IActorRef Storage { get; set; } = ActorRefs.Nobody;

    public IActorRef Maintenance { get; set; } = ActorRefs.Nobody;

    /// <summary>
    /// Tracks the write-ahead log write in progress. A follower holds back new commands until it completes, to batch them.
    /// </summary>
    public GroupCommitGate LogWrite { get; } = new();

    /// <summary>
    /// Whether this leader's commit latency is dominated by the network. Batches are then pipelined instead of waiting for each other.
    /// </summary>
    public volatile bool IsQuorumFar;

    /// <summary>
    /// Whether the <see cref="StorageActor"/> needs a tick. That actor sets the flag after each mailbox batch, and the
    /// <see cref="ClockActor"/> clears it.
    /// </summary>
    public volatile bool IsStorageBusy;

    /// <summary>Whether the <see cref="MaintenanceActor"/> needs a tick. It works like <see cref="IsStorageBusy"/>.</summary>
    public volatile bool IsMaintenanceBusy;

    /// <summary>The time at which the <see cref="MaintenanceActor"/> needs a tick even if it is idle.</summary>
    public TimeSpan MaintenanceDueAt
    {
        get => new(Volatile.Read(ref _maintenanceDueAt));
        set => Volatile.Write(ref _maintenanceDueAt, value.Ticks);
    }

    /// <summary>The time at which the Raft core's next heartbeat or election is due.</summary>
    public TimeSpan CoreDueAt
    {
        get => new(Volatile.Read(ref _coreDueAt));
        set => Volatile.Write(ref _coreDueAt, value.Ticks);
    }

    /// <summary>The total duration of the timer ticks that <see cref="IdleTickSkipper"/> has skipped.</summary>
    public TimeSpan SkippedTime
    {
        get => new(Volatile.Read(ref _skippedTime));
        set => Volatile.Write(ref _skippedTime, value.Ticks);
    }

    /// <summary>
    /// Whether the <see cref="MaintenanceActor"/> already knows that new values are waiting to be written to value files. The
    /// <see cref="StorageActor"/> sets this flag when it wakes that actor, so that it sends only one wake-up message.
    /// </summary>
    public volatile bool AreValuesBeingWritten;

    /// <summary>Whether this follower has told the leader that nobody waits for its latest entries. The ElectionActor sets it.</summary>
    public volatile bool HasDeclinedCommitNotice;

    /// <summary>The approximate size of each actor's mailbox.</summary>
    public IEnumerable<(string Actor, int Waiting)> Mailboxes =>
        new[] { Node, Clock, Election, Storage, Maintenance }
            .OfType<ActorRefWithCell>()
            .Select(actor => (actor.Path.Name, actor.Underlying.NumberOfMessages));

    /// <summary>Call this when a request or a watch begins to wait, so that it need not wait for the leader's next heartbeat.</summary>
    public void OnWaiterAdded()
    {
        if (HasDeclinedCommitNotice) Election.Tell(WaiterAdded.Instance);
    }

    public IDiskThread StartDiskThread(string name) => startDisk(name);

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
