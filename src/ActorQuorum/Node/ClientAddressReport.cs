using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;

namespace ActorQuorum.Node;

/// <summary>
/// Stores a node's client address in the log after its start, as etcd does. This is needed if the members' settings contain only their
/// own client addresses.
/// </summary>
internal static class ClientAddressReport
{
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(500);

    /// <summary>Tries until the log has the address, or the node ends.</summary>
    public static async Task RunAsync(IMembershipNode node, NodeOptions options, Func<ReplicaView> getView, Task ended)
    {
        var address = options.Members.Single(member => member.Name == options.Name).ClientAddress;
        while (await Task.WhenAny(ended, Task.Delay(s_interval)).ConfigureAwait(false) != ended)
        {
            var view = getView();
            var status = view.Status;
            if (status.Leader.IsNone || !status.CanVote) continue;
            var stored = view.CommittedClientAddress;

            // A wildcard says nothing about the address that clients dial, so it never replaces a stored one.
            if (stored is { Length: > 0 } && HostAndPort.IsWildcard(address)) return;
            if (stored == address || (string.IsNullOrEmpty(stored) && status.Members.Count == 1)) return;
            try
            {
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
