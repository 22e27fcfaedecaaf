namespace ActorQuorum.Core.Clusters;

/// <summary>An operator's purpose in creating a new cluster from the data of a source cluster.</summary>
internal enum ClusterIntent
{
    /// <summary>The new cluster takes the place of its source. It is a fork if its source was one.</summary>
    Recover,

    /// <summary>The new cluster runs beside its source, as after <c>aq solo</c> or in a restore drill.</summary>
    Fork,

    /// <summary>Like <see cref="Recover"/>, but the new cluster is not a fork, and also replaces the cluster that a fork left.</summary>
    Replace,
}
