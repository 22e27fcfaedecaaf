namespace ActorQuorum.BackgroundTasks;

/// <summary>
/// Work that a node does on its own initiative, mostly as the leader, such as expiring leases, compacting history or raising alarms. A
/// background task is a plain class that the NodeActor calls, one call at a time. It reads the state and the time from its
/// <see cref="BackgroundTaskContext"/>, and proposes commands through it. No task may depend on the order of the calls.
/// </summary>
internal interface IBackgroundTask
{
    /// <summary>Called once per heartbeat interval, on every node.</summary>
    void Tick()
    {
    }

    /// <summary>
    /// Called with every event, such as <see cref="Elected"/> or a peer's message. A task ignores the events that do not concern it.
    /// </summary>
    void Handle(object message)
    {
    }
}

/// <summary>An event that another actor sends to the background tasks.</summary>
internal abstract record BackgroundTaskEvent;

/// <summary>This node has become the leader of a new term.</summary>
internal sealed record Elected;

/// <summary>A follower has responded to a heartbeat. Sent only on nodes that have processors (user-defined command handlers).</summary>
internal sealed record MemberResponded(MemberId From) : BackgroundTaskEvent;

/// <summary>The free space level of this node's disk has changed.</summary>
internal sealed record DiskSpaceChanged : BackgroundTaskEvent;
