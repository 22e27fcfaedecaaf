using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Cluster.Invariants;

/// <summary>A node stops itself only because of a disk error, a missing processor or an old release. Any other reason is a bug.</summary>
internal sealed class NoUnexpectedStop : ClusterInvariant
{
    public void Check(SimulatedNode node)
    {
        if (node.Failure is SharingViolationException or FileHeldException or ValueUnavailableException
            or not (null or IOException or MissingProcessorException or ReleaseTooOldException))
        {
            Require(false, $"{node.Name} stopped itself: {node.Failure}");
        }
    }
}
