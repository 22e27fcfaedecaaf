using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace ActorQuorum.Configuration;

/// <summary>
/// The IDs of a cluster, of this node and of the initial members, which a node determines at startup. For a new cluster they are hashes of
/// the configured names, so that all initial members compute the same IDs without communicating.
/// </summary>
internal sealed record ClusterIdentity(ulong ClusterId, MemberInfo Self, IReadOnlyList<MemberInfo> Members)
{
    /// <summary>
    /// Whether the node joins an existing cluster instead of bootstrapping one. If so, it learns the membership from the log.
    /// </summary>
    public bool IsJoining { get; init; }

    /// <summary>Computes the identity from <paramref name="options"/>. The IDs do not depend on addresses, which can change.</summary>
    public static ClusterIdentity Create(NodeOptions options)
    {
        // Use given IDs if there are any: those of the cluster to join, or those that the data directory has recorded.
        if ((options.Join ?? options.KeptIdentity) is { } join) return Create(options, join);
        var names = options.Members.Select(member => member.Name).Order(StringComparer.Ordinal);
        var clusterId = Hash([options.ClusterName, .. names]);
        MemberInfo[] members =
        [
            .. options.Members
                .Select(member => new MemberInfo(
                    ComputeMemberId(options.ClusterName, member.Name, member.PeerAddress),
                    member.Name, member.PeerAddress, member.ClientAddress))
                .OrderBy(member => member.Name, StringComparer.Ordinal),
        ];
        return new(clusterId, members.Single(member => member.Name == options.Name), members);
    }

    /// <summary>
    /// Derives a member's ID from its name. etcd clients add members without a name, in which case the peer address is used.
    /// </summary>
    public static MemberId ComputeMemberId(string clusterName, string name, string peer) =>
        new(name.Length > 0 ? Hash([clusterName, "member", name]) : Hash([clusterName, "peer", peer]));

    /// <summary>
    /// Whether a member's ID was derived from this cluster name, together with either the member's name or its peer address.
    /// </summary>
    public static bool BelongsToCluster(string clusterName, MemberInfo member) =>
        (member.Name.Length > 0 && member.Id == ComputeMemberId(clusterName, member.Name, ""))
        || member.Id == ComputeMemberId(clusterName, "", member.PeerAddress);

    /// <summary>Returns the identity of a node that joins a cluster. Its name and addresses come from its configuration.</summary>
    private static ClusterIdentity Create(NodeOptions options, ClusterJoin join)
    {
        var configured = options.Members.Single(member => member.Name == options.Name);
        var self = new MemberInfo(join.Self, configured.Name, configured.PeerAddress, configured.ClientAddress);
        MemberInfo[] members =
        [
            .. join.Members.Where(member => member.Id != self.Id).Append(self).OrderBy(member => member.Name, StringComparer.Ordinal),
        ];
        return new(join.ClusterId, self, members) { IsJoining = true };
    }

    public static ulong Hash(IEnumerable<string> parts)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', parts)));

        // Zero is reserved for "no ID".
        return Math.Max(1, BinaryPrimitives.ReadUInt64BigEndian(hash));
    }
}
