using ActorQuorum.Platform;

namespace ActorQuorum.Configuration;

/// <summary>The information that a node needs to join an existing cluster to which it has already been added.</summary>
/// <param name="ClusterId">The cluster's ID.</param>
/// <param name="Self">The ID of this node in the cluster.</param>
/// <param name="Members">All members, including this node.</param>
public sealed record ClusterJoin(ulong ClusterId, MemberId Self, IReadOnlyList<MemberInfo> Members)
{
    /// <summary>
    /// Finds the joining node in a cluster's member list, by name or, if it was added without a name, by peer address.
    /// </summary>
    /// <param name="options">The settings of the joining node.</param>
    /// <param name="clusterId">The cluster's id.</param>
    /// <param name="members">The cluster's members.</param>
    /// <returns>The information that the node needs to join.</returns>
    /// <exception cref="InvalidOperationException">
    /// The members belong to a different cluster, the node has not been added yet, or it was added with a different peer address.
    /// </exception>
    public static ClusterJoin Find(NodeOptions options, ulong clusterId, IReadOnlyList<MemberInfo> members) =>
        Find(options, clusterId, members, "");

    /// <summary>
    /// Finds the joining node. The <c>aq</c> commands that errors suggest end with <paramref name="commandOptions"/>, so that they reach
    /// the same cluster.
    /// </summary>
    internal static ClusterJoin Find(NodeOptions options, ulong clusterId, IReadOnlyList<MemberInfo> members, string commandOptions)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(members);
        var self = options.Members.Single(member => member.Name == options.Name);
        if (!members.Any(member => ClusterIdentity.BelongsToCluster(options.ClusterName, member)))
        {
            throw new InvalidOperationException(
                $"cluster {clusterId:x} with the members {FormatNames(members)} "
                + $"does not have the configured name \"{options.ClusterName}\". "
                + "Compare --join and cluster.id.");
        }

        var found = members.FirstOrDefault(member => member.Name == self.Name)
            ?? members.FirstOrDefault(IsUnnamedSelf)
            ?? throw new InvalidOperationException(
                $"{self.Name} ({self.PeerAddress}) is not a member of this cluster yet (members {FormatNames(members)}). "
                + $"Add it first: aq member add {self.Name}={self.PeerAddress},{self.ClientAddress}{commandOptions}");
        if (!HostAndPort.Matches(self.PeerAddress, found.PeerAddress))
        {
            // etcdctl adds a member without its name, so a replacement can be added while the former member is still listed.
            var remedy = members.Any(IsUnnamedSelf)
                ? $"If this node replaces that member, run: aq member remove {self.Name}"
                : $"Correct the configuration, or run: aq member update {self.Name} --peer {self.PeerAddress}";
            throw new InvalidOperationException(
                $"{self.Name} was added with the peer address {found.PeerAddress}, but its configuration has {self.PeerAddress}. "
                + remedy + commandOptions);
        }

        var updated = found with { Name = self.Name, ClientAddress = self.ClientAddress };
        return new(clusterId, found.Id, [.. members.Select(member => member.Id == found.Id ? updated : member)]);

        bool IsUnnamedSelf(MemberInfo member) => member.Name.Length == 0 && HostAndPort.Matches(self.PeerAddress, member.PeerAddress);
    }

    private static string FormatNames(IReadOnlyList<MemberInfo> members) =>
        string.Join(", ", members.Select(member => member.Name.Length > 0 ? member.Name : member.PeerAddress));
}
