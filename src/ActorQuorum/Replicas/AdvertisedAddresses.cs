using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Platform;

namespace ActorQuorum.Replicas;

/// <summary>
/// Derives the dialable addresses of members from those stored in the Raft log and those in the configuration. Both may contain wildcards
/// such as 0.0.0.0, which say only where a node listens, and are replaced by a real host. See docs/reference/configuration.md.
/// </summary>
/// <param name="self">This node, as configured.</param>
/// <param name="configured">The members in the configuration, or those that this node found when it joined.</param>
internal sealed class AdvertisedAddresses(MemberInfo self, IReadOnlyList<MemberInfo> configured)
{
    /// <summary>Prepares the addresses of a member that is added or updated.</summary>
    /// <param name="contact">The new name and addresses.</param>
    /// <param name="members">The current members.</param>
    /// <param name="updated">The member to update, if it exists already.</param>
    /// <exception cref="ArgumentException">The peer address is a wildcard, and the members may be on several machines.</exception>
    public static MemberContact ForChange(MemberContact contact, IReadOnlyList<MemberInfo> members, MemberId updated = default)
    {
        if (HostAndPort.IsWildcard(contact.PeerAddress) && !members.All(IsLocal))
            throw new ArgumentException(
                $"Other members cannot connect to {contact.PeerAddress}. "
                + $"Pass the member's host name or IP address, and set peers.listen = \"{contact.PeerAddress}\" in its configuration.");
        var peer = OrLoopback(contact.PeerAddress);
        var host = peer.Length > 0 ? peer : members.FirstOrDefault(member => member.Id == updated)?.PeerAddress ?? "";
        return new(contact.Name, peer, GetClientAddress(contact.ClientAddress, host));
    }

    public MemberInfo Of(MemberInfo member)
    {
        var peer = member.Id == self.Id && HostAndPort.IsWildcard(member.PeerAddress)
            ? GuessOwnPeerAddress(HostAndPort.Parse(member.PeerAddress))
            : OrLoopback(member.PeerAddress);
        return member with { PeerAddress = peer, ClientAddress = GetClientAddress(member.ClientAddress, peer) };
    }

    /// <summary>Converts a member from the log. The configuration supplies any value that is missing there or is a wildcard.</summary>
    public MemberInfo Of(ClusterMember member)
    {
        var (stored, inConfiguration) = (member.Contact, configured.FirstOrDefault(other => other.Id == member.Id));
        return Of(new MemberInfo(
            member.Id, stored.Name.Length > 0 ? stored.Name : inConfiguration?.Name ?? "",
            Choose(stored.PeerAddress, inConfiguration?.PeerAddress ?? ""), Choose(
                stored.ClientAddress, inConfiguration?.ClientAddress ?? ""))
        {
            IsLearner = member.IsLearner,
        });
    }

    private static string Choose(string stored, string configured) =>
        stored.Length == 0 || (HostAndPort.IsWildcard(stored) && configured.Length > 0) ? configured : stored;

    /// <summary>Replaces a wildcard with loopback, because dialling a wildcard reaches this machine.</summary>
    private static string OrLoopback(string address) =>
        HostAndPort.TryParse(address) is { HasWildcard: true } wildcard ? wildcard.OrLoopback().ToString() : address;

    private static bool IsLocal(MemberInfo member) => HostAndPort.TryParse(member.PeerAddress)?.OrLoopback().HasLoopback == true;

    /// <summary>Replaces a wildcard with the host of the peer address. Returns "" if the listener cannot be reached there.</summary>
    private static string GetClientAddress(string client, string peer) => (HostAndPort.TryParse(client), HostAndPort.TryParse(peer)) switch
    {
        (not { HasWildcard: true }, _) => client,

        // Use the peer address's host, unless it is IPv6 and the listener is on 0.0.0.0, which accepts only IPv4 (:: accepts both). In that
        // case, only a loopback host has an IPv4 equivalent.
        ({ } wildcard, { } host) when wildcard.HasIPv6 || !host.HasIPv6 => (wildcard with { Host = host.Host }).ToString(),
        (_, { HasLoopback: true }) => OrLoopback(client),
        _ => "",
    };

    /// <summary>
    /// Chooses a host for this node's wildcard peer address: loopback if all members are local, otherwise the host of its client address,
    /// or else that of a network interface.
    /// </summary>
    private string GuessOwnPeerAddress(HostAndPort wildcard)
    {
        if (configured.Count > 1 && configured.All(IsLocal)) return wildcard.OrLoopback().ToString();
        var host = HostAndPort.TryParse(self.ClientAddress) is { HasWildcard: false, HasLoopback: false } client
            && (wildcard.HasIPv6 || !client.HasIPv6)
            ? client.Host
            : OwnAddress.FindExternal(allowsIPv6: wildcard.HasIPv6)?.ToString();
        return (host is null ? wildcard.OrLoopback() : wildcard with { Host = host }).ToString();
    }
}
