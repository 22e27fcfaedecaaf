using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Joining;

/// <summary>
/// Builds TLS client settings from a node's own server and peer certificates, so that the node can call a client port of its cluster, for
/// example to join, without separate client settings.
/// </summary>
internal static class NodeTlsClientFactory
{
    public static TlsSettingNames Names { get; } = new("server.tls.authority", "server.tls.certificate", "server.tls.key");

    /// <summary>Returns the certificate authorities that may have signed the members' certificates. Null is the system's store.</summary>
    public static IEnumerable<string?> GetAuthorities(NodeOptions options) =>
        new[] { options.Server.Tls?.Authority, GetPeerSetting(options, "authority.path") }
            .Where(path => !string.IsNullOrEmpty(path)).Distinct().Append(null);

    /// <summary>
    /// Creates the TLS client. The node's certificate is presented only if the cluster requires a client certificate, because the
    /// certificate's name becomes the authenticated user.
    /// </summary>
    /// <param name="options">The node's settings.</param>
    /// <param name="authority">One of the CAs from <see cref="GetAuthorities"/>.</param>
    /// <param name="callsItself">Whether only this node is called. It always recognizes the certificate of its client port.</param>
    /// <exception cref="ArgumentException">A file cannot be used.</exception>
    public static TlsClient CreateClient(NodeOptions options, string? authority, bool callsItself = false)
    {
        var own = options.Server.Tls is { ClientCertificates: ClientCertificates.Required } tls ? tls : null;
        var peerCertificate = GetPeerSetting(options, "certificate.path");

        // Present the server certificate, unless another member would reject it as a client certificate and a peer certificate is available
        // instead. If own is null, no certificate is required, and none is presented.
        var client = own is not null && peerCertificate is not null && !callsItself && IsRejectedAsClient(own)
            ? TlsClient.Read(
                authority, peerCertificate, GetPeerSetting(options, "certificate.key"), Names, GetPeerSetting(
                    options, "certificate.password"))
            : TlsClient.Read(authority, own?.Certificate, own?.Key, Names, own?.Password);
        client ??= TlsClient.CreateDefault(Names);
        client.AlsoTrusts = (certificate, chain) => BelongsToCluster(options, certificate, chain);
        return client;
    }

    private static string? GetPeerSetting(NodeOptions options, string key) =>
        options.Akka.GetString($"akka.remote.socket.tls.{key}", null) is { Length: > 0 } value ? value : null;

    /// <summary>
    /// Whether the server certificate would be rejected as a client certificate, assuming that the other members have the same rules as
    /// this node.
    /// </summary>
    private static bool IsRejectedAsClient(ServerTlsOptions tls)
    {
        try
        {
            using var port = new PortTls(tls.ToPortSettings(), static _ => { }, TimeProvider.System);
            var own = port.Loaded.Certificate;
            using var chain = new X509Chain { ChainPolicy = CertificateFile.CreatePolicy(port.Loaded.Authorities) };
            chain.ChainPolicy.ApplicationPolicy.Add(CertificateFile.ClientPurpose);
            chain.ChainPolicy.ExtraStore.AddRange(own.IntermediateCertificates.ToArray());
            return !chain.BuildToAnchor(own.TargetCertificate) || port.Loaded.Rules.Check(own.TargetCertificate, chain) is not null;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>
    /// Whether a server certificate belongs to this cluster: it is signed by the peer CA, or is this node's own. The CA for clients need
    /// not have signed the nodes' certificates.
    /// </summary>
    private static bool BelongsToCluster(NodeOptions options, X509Certificate2 certificate, X509Chain? presented)
    {
        try
        {
            if (GetPeerSetting(options, "authority.path") is { } path)
            {
                var authorities = CertificateFile.ReadCaCertificates(path);
                using var chain = CertificateFile.CreateServerChain(authorities, presented?.ChainPolicy.ExtraStore);
                if (chain.BuildToAnchor(certificate)) return true;
            }

            var isOutdated = presented?.ChainStatus.Any(each => each.Status.HasFlag(X509ChainStatusFlags.NotTimeValid)) == true;
            if (isOutdated || options.Server.Tls is not { } tls) return false;
            var own = CertificateFile.ReadWithPrivateKey(tls.Certificate, tls.Key, tls.Password).TargetCertificate;
            return own.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span);
        }
        catch (Exception e) when (CertificateFile.IsUnreadable(e))
        {
            return false;
        }
    }
}
