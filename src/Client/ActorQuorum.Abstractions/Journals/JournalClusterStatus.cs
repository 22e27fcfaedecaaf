namespace ActorQuorum;

/// <summary>
/// The status of one of the clusters over which an Akka.Persistence journal is sharded. The journal is divided into 1,024 slices (hash
/// partitions of the persistence IDs), and each slice is written to one cluster.
/// </summary>
public sealed record JournalClusterStatus
{
    internal JournalClusterStatus()
    {
    }

    /// <summary>The cluster's name. The journal's original cluster is called <c>first</c>.</summary>
    public string Name { get; internal init; } = "";

    /// <summary>
    /// The client addresses that the journal has recorded for this cluster. If there are none, each application must configure them.
    /// </summary>
    public IReadOnlyList<string> Endpoints { get; internal init; } = [];

    /// <summary>The number of slices whose new events are written to this cluster.</summary>
    public int Slices { get; internal init; }

    /// <summary>
    /// The number of slices that have moved to another cluster, but whose older events and snapshots can still be in this one.
    /// </summary>
    public int FormerSlices { get; internal init; }

    /// <summary>
    /// The number of slices that have yet to move to this cluster. It stays above 0 if adding the cluster was interrupted.
    /// </summary>
    public int PlannedSlices { get; internal init; }

    /// <summary>The error that prevents this cluster from serving the journal, or null.</summary>
    public QuorumException? Problem { get; internal init; }
}
