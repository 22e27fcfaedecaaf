namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// The damage to the data directory of a simulated node, which lasts until the node has recovered from the other members.
/// </summary>
internal enum DataLoss
{
    None,

    /// <summary>The node keeps its vote, but runs on a copy of its files or has corrupt value files.</summary>
    Partial,

    /// <summary>The node needs a new directory, and cannot vote until the other members have registered that directory.</summary>
    Total,
}
