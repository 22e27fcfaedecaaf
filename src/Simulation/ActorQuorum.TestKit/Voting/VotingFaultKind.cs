namespace ActorQuorum.TestKit.Voting;

/// <summary>The faults that the simulator can inject into a broadcast election.</summary>
public enum VotingFaultKind
{
    /// <summary>A process crashes and is restarted later.</summary>
    Crash,

    /// <summary>A process crashes and is restarted almost immediately.</summary>
    Restart,

    /// <summary>A process crashes and is restarted on another port.</summary>
    Move,

    /// <summary>A process is paused for some time.</summary>
    Pause,

    /// <summary>Some nodes are disconnected from the others, sometimes long enough to elect their own master.</summary>
    Partition,

    /// <summary>Messages from one node to another are dropped. The opposite direction still works.</summary>
    OneWayCut,

    /// <summary>All messages to and from a node are dropped, but its connections stay open.</summary>
    BlackHole,

    /// <summary>Some broadcasts are lost.</summary>
    LostDatagrams,

    /// <summary>Messages are delayed by up to 300 ms.</summary>
    SlowNetwork,

    /// <summary>Messages are reordered or duplicated.</summary>
    Stray,

    /// <summary>A clock is up to 15 % too fast or too slow.</summary>
    ClockDrift,

    /// <summary>A disk writes slowly.</summary>
    SlowDisk,

    /// <summary>A node's actors are starved of CPU time.</summary>
    Starve,

    /// <summary>A node shuts down gracefully and is restarted later.</summary>
    Dispatch,

    /// <summary>A second node with the same name is started on another machine.</summary>
    Twin,
}
