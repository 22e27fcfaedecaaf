using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using Akka.Actor;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Decides whether the certificate of an incoming connection belongs to a member, because the members' CA may also sign the certificates
/// of users and services. The certificate must be valid for a host at which this node dials a member, which outgoing connections require
/// anyway. The connection's source address does not matter, so that members can be behind NAT or a proxy.
/// </summary>
/// <remarks>
/// A node cannot know the host of a member that was added or moved while the node was down. While its list of members may be outdated, it
/// therefore also admits a certificate that is valid for the host that the caller advertises, if that host exists. That admission is
/// provisional: once the node has a leader, it closes the connection unless the caller is that leader or has turned out to be a member.
/// </remarks>
internal sealed class PeerAdmission : IExtension
{
    public const string UnknownHost = $"{NotForMember}: the caller was removed, or this node has not learned of it yet";

    private const string NotForMember = "its certificate is not valid for the host of a member's peer address";

    private static readonly TimeSpan s_checkPeriod = TimeSpan.FromSeconds(1);

    /// <summary>A live view of the other members' hosts, which any thread can enumerate.</summary>
    public IEnumerable<string> MemberHosts { get; set; } = [];

    /// <summary>Returns whether a host that is not in <see cref="MemberHosts"/> may connect now.</summary>
    public Func<bool> AdmitsUnknownHosts { get; set; } = static () => true;

    public Func<string?> GetLeaderHost { get; set; } = static () => null;

    /// <summary>Returns the committed membership, which is sent to callers so that a removed member learns of its removal.</summary>
    public Func<MembershipAnnouncement?> GetAnnouncement { get; set; } = static () => null;

    public static PeerAdmission Get(ActorSystem system) => system.WithExtension<PeerAdmission, Provider>();

    /// <summary>Returns why a certificate with a valid chain is rejected, or null.</summary>
    /// <param name="certificate">The caller's certificate.</param>
    /// <param name="advertisedHost">The host in the caller's Akka handshake, or an empty string.</param>
    /// <param name="own">This node's certificate.</param>
    /// <param name="ownHost">This node's host, which other members can share.</param>
    /// <param name="cancellationToken">Cancels the wait for the name server.</param>
    public async Task<string?> CheckAsync(
        X509Certificate2 certificate, string advertisedHost, X509Certificate2 own, string ownHost, CancellationToken cancellationToken)
    {
        if (IsForMember(certificate, ownHost) || IsForLeader(certificate)) return null;

        // The certificate is not for a known member, so it must be valid for the host that the caller advertises. If it has nothing but a
        // common name, it is usually a user's, and counts only if this node's own certificate also relies on its common name.
        var reliesOnCommonName = !own.ListsHosts() || (own.IsValidFor(ownHost) && !own.IsValidFor(ownHost, allowsCommonName: false));
        if (!certificate.IsValidFor(advertisedHost, allowsCommonName: reliesOnCommonName || certificate.ListsHosts())) return NotForMember;
        if (!AdmitsUnknownHosts()) return UnknownHost;
        try
        {
            // Require that the host resolves, because some CAs, such as Vault, copy a user's name into the subject alternative names.
            await new HostAndPort(advertisedHost.Trim('[', ']'), 0).ResolveAsync(cancellationToken).ConfigureAwait(false);
            return null;
        }
        catch (SocketException)
        {
            return $"{NotForMember}, and the caller's host does not resolve";
        }
    }

    /// <summary>Closes a provisionally admitted connection when the reason for its admission ends.</summary>
    public async Task SuperviseAsync(SocketAssociation connection, X509Certificate2 certificate, string ownHost)
    {
        while (!connection.Closed.IsCompleted && !IsForMember(certificate, ownHost))
        {
            if (!AdmitsUnknownHosts() && !IsForLeader(certificate)) connection.Fail("provisional", NotForMember);
            await connection.Closed.WaitAsync(s_checkPeriod).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Sends the announcement to a caller that does not get to Akka: a <see cref="PeerProbe"/>, or one that was rejected as
    /// <see cref="UnknownHost"/> and may need to learn that it was removed or replaced.
    /// </summary>
    public ValueTask AnnounceAsync(Stream stream, CancellationToken cancellationToken) =>
        GetAnnouncement() is { } own ? stream.WriteAsync(FrameBuffer.AddPrefix(own.ToFrame()), cancellationToken) : default;

    private bool IsForMember(X509Certificate2 certificate, string ownHost) =>
        MemberHosts.Append(ownHost).Any(host => certificate.IsValidFor(host));

    private bool IsForLeader(X509Certificate2 certificate) => GetLeaderHost() is { } host && certificate.IsValidFor(host);

    private sealed class Provider : ExtensionIdProvider<PeerAdmission>
    {
        public override PeerAdmission CreateExtension(ExtendedActorSystem system) => new();
    }
}
