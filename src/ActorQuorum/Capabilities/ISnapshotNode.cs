using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Requests;

namespace ActorQuorum.Capabilities;

internal interface ISnapshotNode
{
    /// <summary>Takes a snapshot of this node's applied state.</summary>
    /// <returns>The snapshot. The caller must dispose it.</returns>
    /// <exception cref="QuorumException">
    /// Too many exports are in progress, the disk is full, no entry has been applied yet, or the node has stopped.
    /// </exception>
    Task<SnapshotExport> ExportAsync(CancellationToken cancellationToken);
}
