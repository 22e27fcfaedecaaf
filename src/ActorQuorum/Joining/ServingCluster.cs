using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;

namespace ActorQuorum.Joining;

/// <summary>
/// A running cluster found at a client address: it has returned its member list with a linearizable read, so it has a quorum. Used to
/// detect whether a node's own cluster has been replaced by a restored or recovered one.
/// </summary>
internal sealed record ServingCluster(string Address, MemberListResponse Response)
{
    public ulong Id => Response.Header.ClusterId;

    public long Term => (long)Response.Header.RaftTerm;

    /// <summary>
    /// Whether a restore, <c>aq recover</c> or <c>aq solo</c> (which forces a new single-member cluster) created the cluster. These start
    /// at a term so high that elections never reach it.
    /// </summary>
    public bool IsRebuilt => Term >= FreshNumbers.WithoutClock.Term.Fallback;

    /// <summary>Whether <c>aq solo</c> split the cluster off from a predecessor that still had a quorum.</summary>
    public bool IsSplitOff => SoloClusterId.Matches(Id);

    /// <summary>Queries each address once, and omits those that do not respond in time.</summary>
    public static async Task<ServingCluster[]> FindAsync(
        NodeOptions options, IEnumerable<string> addresses, TlsClient? tls, CancellationToken cancellationToken)
    {
        var lists = await ListMembersAsync(options, addresses, tls, needsQuorum: true, cancellationToken).ConfigureAwait(false);
        return [.. lists.Select(list => new ServingCluster(list.Address, list.Response))];
    }

    /// <summary>
    /// Asks the other members of a node's cluster whether they have removed or replaced the node, which they can tell without a quorum. A
    /// member that has only missed the node's addition gives the same response, and one that has not bootstrapped yet does not count.
    /// </summary>
    public static async Task<bool> HasRemovedAsync(
        NodeOptions options, IEnumerable<string> addresses, ulong clusterId, MemberId self, string ownAddress)
    {
        var lists = await ListMembersAsync(options, addresses, tls: null, needsQuorum: false, CancellationToken.None).ConfigureAwait(false);
        return lists.Select(list => list.Response)
            .Any(list => list.Header.ClusterId == clusterId && list.Founding != 0 && !list.Members.Any(IsSelf));

        // A replacement with the same name has the same ID, so compare the address too.
        bool IsSelf(Member member) => member.ID == self.Value && HostAndPort.Matches(ownAddress, ClusterJoiner.GetAddress(member.PeerURLs));
    }

    public bool HasMember(MemberId id) => Response.Members.Any(member => member.ID == id.Value);

    public bool HasPeerAddress(string address) =>
        Response.Members.Any(member => HostAndPort.Matches(address, ClusterJoiner.GetAddress(member.PeerURLs)));

    private static async Task<(string Address, MemberListResponse Response)[]> ListMembersAsync(
        NodeOptions options, IEnumerable<string> addresses, TlsClient? tls, bool needsQuorum, CancellationToken cancellationToken)
    {
        var results = await Task.WhenAll(addresses.Where(address => address.Length > 0).Select(QueryAsync)).ConfigureAwait(false);
        return [.. results.OfType<(string, MemberListResponse)>()];

        async Task<(string, MemberListResponse)?> QueryAsync(string address)
        {
            try
            {
                var list = ClusterJoiner.ListMembersAsync(
                    options with { JoinAddresses = [address] }, tls, needsQuorum, triesOnce: true, cancellationToken);
                return (address, await list.ConfigureAwait(false));
            }
            catch (Exception e) when (e is CallFailedException or IOException or UnauthorizedAccessException or ArgumentException)
            {
                return null;
            }
        }
    }
}
