using ActorQuorum.Configuration.Reading;
using ActorQuorum.Etcd;

namespace ActorQuorum.Server.Etcd;

/// <summary>
/// Converts between etcd's member URLs and ActorQuorum's host:port addresses. The scheme is not stored, because TLS is configured on
/// each node and is the same for all members.
/// </summary>
internal static class MemberUrls
{
    private const string HttpPrefix = "http://";
    private const string HttpsPrefix = "https://";

    /// <summary>Leaves the name and URLs empty if they are not known yet. Clients show such a member as "unstarted".</summary>
    public static Member ToWire(MemberInfo member, bool isPeerTls, bool isClientTls)
    {
        var wire = new Member { ID = member.Id.Value, Name = member.Name, IsLearner = member.IsLearner };
        if (member.PeerAddress.Length > 0)
        {
            wire.PeerURLs.Add(ToUrl(member.PeerAddress, isPeerTls));
        }

        if (member.ClientAddress.Length > 0)
        {
            wire.ClientURLs.Add(ToUrl(member.ClientAddress, isClientTls));
        }

        return wire;
    }

    public static string ToUrl(string address, bool isTls) => (isTls ? HttpsPrefix : HttpPrefix) + address;

    /// <summary>Returns the members to add, or null if a name or URL is invalid. Each member must have exactly one peer URL.</summary>
    public static IReadOnlyList<MemberContact>? ParseNewMembers(MemberAddRequest request)
    {
        if (request.PeerURLs.Count != 1)
        {
            return null;
        }

        MemberContact?[] members =
        [
            ParseMember(request.Name, request.PeerURLs[0], request.ClientURL),
            .. request.Others.Select(other => ParseMember(other.Name, other.PeerURL, other.ClientURL)),
        ];
        return members.All(member => member is { PeerAddress.Length: > 0 }) ? [.. members.OfType<MemberContact>()] : null;
    }

    /// <summary>
    /// Returns the new name and addresses of a member, or null if the request is invalid. A request may have at most one peer URL, which
    /// must not be empty, and must set at least one of the peer URL, the name and the client URL.
    /// </summary>
    public static MemberContact? ParseUpdate(MemberUpdateRequest request) =>
        request.PeerURLs is [] or [not ""] && (request.PeerURLs.Count + request.Name.Length + request.ClientURL.Length) > 0
            ? ParseMember(request.Name, request.PeerURLs.FirstOrDefault(""), request.ClientURL)
            : null;

    private static MemberContact? ParseMember(string name, string peerUrl, string clientUrl) =>
        (name.Length == 0 || MembersReader.ValidateName(name) is null)
        && ParseAddress(peerUrl) is { } peer && ParseAddress(clientUrl) is { } client
            ? new MemberContact(name, peer, client)
            : null;

    /// <summary>Returns the host:port of a URL, "" for an empty URL, or null if the URL has no port or has a path.</summary>
    private static string? ParseAddress(string url)
    {
        if (url.Length == 0) return "";
        var scheme = url.StartsWith(HttpsPrefix, StringComparison.Ordinal) ? HttpsPrefix : HttpPrefix;
        return url.StartsWith(scheme, StringComparison.Ordinal) && MembersReader.IsHostAndPort(url[scheme.Length..])
            ? url[scheme.Length..]
            : null;
    }
}
