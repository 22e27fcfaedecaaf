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
    /// Asks the other members of a node's cluster whether they have removed or replaced the node, which they can tell without a quorum.
    /// </summary>
    /// <remarks>
    /// A member's list counts only if its log is more up to date than the node's (Raft §5.4.1), because the member could otherwise have
    /// missed the node's addition or move.
    /// </remarks>
    public static async Task<bool> HasRemovedAsync(
        NodeOptions options, IEnumerable<string> addresses, ulong clusterId, MemberInfo self, (long Term, long Index) lastEntry)
    {
        var lists = await ListMembersAsync(options, addresses, tls: null, needsQuorum: false, CancellationToken.None).ConfigureAwait(false);
        foreach (var (address, list) in lists)
        {
            if (list.Header.ClusterId != clusterId || list.Founding == 0 || list.Members.Any(IsSelf)) continue;

            if ((list.LastLogTerm, list.LastLogIndex).CompareTo(lastEntry) > 0) return true;
        }

        return false;

        // A replacement with the same name has the same ID, so compare the address too.
        bool IsSelf(Member member) => member.ID == self.Id.Value && HasPeerAddress(member, self.PeerAddress);
    }

    public bool HasMember(MemberId id) => Response.Members.Any(member => member.ID == id.Value);

    public bool HasPeerAddress(string address) => Response.Members.Any(member => HasPeerAddress(member, address));

    /// <summary>Compares normalized addresses, because an IPv6 address has several spellings.</summary>
    private static bool HasPeerAddress(Member member, string address) =>
        HostAndPort.Matches(EndpointAddress.Parse(address) ?? address, ClusterJoiner.GetAddress(member.PeerURLs));

    private static bool IsUnreachable(Exception error) =>
        error is CallFailedException or IOException or UnauthorizedAccessException or ArgumentException;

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
            catch (Exception e) when (IsUnreachable(e))
            {
                return null;
            }
        }
    }
}
