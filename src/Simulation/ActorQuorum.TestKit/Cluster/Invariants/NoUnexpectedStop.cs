using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Cluster.Invariants;

/// <summary>
/// Simulator invariant: a node stops itself only because of a disk error, a missing processor (a user's command handler) or a software
/// version that is too old. Any other reason is a bug.
/// </summary>
internal sealed class NoUnexpectedStop : ClusterInvariant
{
    public void Check(SimulatedNode node)
    {
        // Fail for any exception outside the allowed list on the second line. The three on the first line fail too, although they look like
        // disk errors, because a node must cope with files that another process holds open and with unavailable values.
        if (node.Failure is SharingViolationException or FileHeldException or ValueUnavailableException
            or not (null or IOException or MissingProcessorException or ReleaseTooOldException))
        {
            Require(false, $"{node.Name} stopped itself: {node.Failure}");
        }
    }
}
