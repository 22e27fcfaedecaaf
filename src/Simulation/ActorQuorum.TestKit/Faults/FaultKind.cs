namespace ActorQuorum.TestKit.Faults;

/// <summary>The kinds of fault that a <see cref="Nemesis"/> injects into a simulated cluster.</summary>
public enum FaultKind
{
    /// <summary>A process dies. Its written data stays in the operating system's cache.</summary>
    Crash,

    /// <summary>A machine loses power. Unflushed bytes are lost, torn, or kept in random sectors.</summary>
    PowerLoss,

    /// <summary>The network is split in two.</summary>
    Partition,

    /// <summary>Messages from one node to another are dropped. The opposite direction still works.</summary>
    OneWayCut,

    /// <summary>Some messages are lost.</summary>
    Loss,

    /// <summary>Some Raft messages arrive again, up to a second later, and some forwarded writes up to ten seconds later.</summary>
    Duplication,

    /// <summary>Messages are delayed by up to one second.</summary>
    Delay,

    /// <summary>A process is paused for up to two seconds.</summary>
    Pause,

    /// <summary>For up to eight seconds, a flush takes anything from a millisecond to 1.6 seconds.</summary>
    SlowDisk,

    /// <summary>A flush fails. The node must stop itself.</summary>
    FlushFailure,

    /// <summary>A disk fills up. Writes fail, and the node must then stop itself.</summary>
    FullDisk,

    /// <summary>A clock is up to five percent too fast or too slow.</summary>
    ClockDrift,

    /// <summary>
    /// A stopped node loses its disk. Fewer than half of the voters have lost or rolled back their files at any time.
    /// </summary>
    Wipe,

    /// <summary>Durable bytes in a stopped node's log are corrupted. The node must fail to start, and its disk is then replaced.</summary>
    DamageLog,

    /// <summary>A process is starved of CPU time, so that each run of an actor's mailbox is delayed by up to 80 ms.</summary>
    Starvation,

    /// <summary>A leader is asked to transfer its leadership.</summary>
    HandOver,

    /// <summary>
    /// A node shuts down gracefully: it transfers its leadership, finishes its requests and closes its log. Then it restarts.
    /// </summary>
    CleanStop,

    /// <summary>Some Raft messages are delayed by up to a second and arrive out of order.</summary>
    Reordering,

    /// <summary>The data directory of a stopped node is reset. The same restrictions apply as for <see cref="Wipe"/>.</summary>
    Reset,

    /// <summary>
    /// A stopped node becomes a single-node cluster, which serves its own clients and crashes at random times. Later the node is
    /// reset and rejoins. The same restrictions apply as for <see cref="Wipe"/>.
    /// </summary>
    Solo,

    /// <summary>
    /// During joint consensus, the network is partitioned so that one side has a majority of either the old or the new voters. Half
    /// of the time the leader also crashes.
    /// </summary>
    InterruptedChange,

    /// <summary>
    /// A bit flips in a node's memory. The cluster must detect this, and the node must restore its state from its peers. This
    /// happens to one node at a time, only while all other nodes are running and can vote, and never in runs with membership
    /// changes or solo nodes.
    /// </summary>
    FlipBit,

    /// <summary>
    /// A node restarts from an older copy of its data directory, or from a directory that has since been replaced. The same restriction
    /// applies as for <see cref="Wipe"/>, except that one of two voters can be restored too.
    /// </summary>
    OldCopy,

    /// <summary>A disk completes no write for up to eight seconds.</summary>
    HungDisk,

    /// <summary>A wall clock is set forward or back, by an hour or by up to 60 years.</summary>
    WallClock,

    /// <summary>
    /// Several clients read backups from one node at once. Later, one backup is restored on a member, which then runs as with
    /// <see cref="Solo"/>.
    /// </summary>
    Restore,

    /// <summary>A leader sends its snapshot to a member that may not need it, or whose disk has not acknowledged its last writes.</summary>
    StraySnapshot,

    /// <summary>
    /// One actor of a node is suspended while the others keep running. If the node is the leader, it loses and regains its leadership
    /// meanwhile.
    /// </summary>
    StalledActor,

    /// <summary>
    /// Bits flip in a node's value files, or files are truncated or deleted. The node must get the values from its peers. The same
    /// restriction applies as for <see cref="OldCopy"/>.
    /// </summary>
    DamageValues,

    /// <summary>A machine loses power while its node reclaims the space of compacted values.</summary>
    InterruptedReclaim,

    /// <summary>
    /// Log files of a running node are deleted. The node must stop before it writes more, and its disk is then replaced. The same
    /// restriction applies as for <see cref="Wipe"/>.
    /// </summary>
    LoseFiles,
}
