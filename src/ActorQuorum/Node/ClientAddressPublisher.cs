using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Node;

/// <summary>
/// Publishes a node's client address to the cluster after the node starts, through a membership update, as etcd does. This is needed when
/// each member's settings contain only its own client address.
/// </summary>
internal static class ClientAddressPublisher
{
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(500);

    /// <summary>Retries until the address is committed or the node stops.</summary>
    public static async Task RunAsync(IMembershipNode node, NodeOptions options, Func<ReplicaView> getView, Task nodeStopped)
    {
        var address = options.Members.Single(member => member.Name == options.Name).ClientAddress;
        while (!await nodeStopped.EndsWithinAsync(s_interval).ConfigureAwait(false))
        {
            var view = getView();
            var status = view.Status;
            if (status.Leader.IsNone || !status.CanVote) continue;
            var stored = view.CommittedClientAddress;

            // A wildcard says nothing about the address that clients dial, so it never replaces a stored one.
            if (stored is { Length: > 0 } && HostAndPort.IsWildcard(address)) return;

            // Nothing needs publishing if the address is already stored, or if the node is the only member and has no stored address.
            if (stored == address || (string.IsNullOrEmpty(stored) && status.Members.Count == 1)) return;
            try
            {
                // The empty strings keep the member's name and peer address.
                await node.UpdateAsync(status.Self.Id, new("", "", address)).ConfigureAwait(false);
                return;
            }
            catch (QuorumException)
            {
                // The leader has changed, or another change is in progress.
            }
        }
    }
}
