using ActorQuorum.Configuration;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>A data directory with the configuration file of its node, and what the model knows about it.</summary>
internal sealed class NodeDirectory(SimulatedDisk disk, NodeOptions options)
{
    public SimulatedDisk Disk => disk;

    public NodeOptions Options => options;

    /// <summary>The cluster whose data the directory has, or null while it is empty.</summary>
    public IntendedCluster? Cluster { get; set; }

    /// <summary>Whether the files were copied, and the node has not caught up with a leader since.</summary>
    public bool IsCopy { get; set; }

    /// <summary>Whether the node could vote when it last ran.</summary>
    public bool CanVote { get; set; }

    /// <summary>Whether the node must have learned that its cluster was replaced.</summary>
    public bool IsInformed { get; set; }

    /// <summary>Copies the files, as a backup tool does.</summary>
    public NodeDirectory Copy(ulong seed) =>
        new(SimulatedDisk.Restore(seed, disk.Image()), options) { Cluster = Cluster, CanVote = CanVote, IsCopy = true };
}
