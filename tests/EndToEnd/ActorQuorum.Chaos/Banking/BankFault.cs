namespace ActorQuorum.Chaos.Banking;

/// <summary>The faults of a bank run, in the order in which they repeat.</summary>
internal enum BankFault
{
    /// <summary>One process gets SIGKILL.</summary>
    Kill,

    /// <summary>One process gets SIGSTOP, and SIGCONT after the others have removed it.</summary>
    Pause,

    /// <summary>One process is cut off from the Akka.Cluster, until a process has been downed and has restarted.</summary>
    ClusterPartition,

    /// <summary>All processes get SIGKILL.</summary>
    KillAll,

    /// <summary>Like <see cref="Pause"/>, but for longer than the process's key in the quorum lives.</summary>
    LongPause,

    /// <summary>One process is cut off from the Akka.Cluster and the quorum, until a process has ended and has restarted.</summary>
    Partition,

    /// <summary>All links of the quorum are cut, until all processes have ended and have restarted.</summary>
    QuorumOutage,

    /// <summary>One process is cut off from the quorum, until a process has ended and has restarted.</summary>
    QuorumPartition,
}
