using System.Net.Security;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Tls;
using Akka.Configuration;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Reads the settings for mutual TLS between members, and creates the <see cref="SslStream"/> options for both sides of the handshake.
/// </summary>
internal static class PeerTls
{
    public const string Section = "akka.remote.socket.tls";

    /// <summary>The settings that have no effect without TLS.</summary>
    private static readonly string[] s_tlsKeys =
        ["certificate.path", "min-version", "cipher-suites", "revocation-list", "allowed-common-names", "allowed-hostnames"];

    /// <summary>Reads the settings, but none of their files.</summary>
    /// <param name="config">The <c>tls</c> section.</param>
    /// <param name="host">The host that the other members dial.</param>
    /// <returns>Null if TLS is off.</returns>
    /// <exception cref="InvalidOperationException">The settings contradict each other.</exception>
    /// <exception cref="IOException">A certificate is missing.</exception>
    public static PortTlsSettings? ReadSettings(Config config, string host)
    {
        if (!config.GetBoolean("enabled"))
        {
            // A certificate with TLS turned off is most likely a mistake, so do not silently send plaintext.
            if (Array.Find(s_tlsKeys, each => ReadList(config, each).Length > 0) is not { } given) return null;
            throw Invalid(given, $"is set, but TLS is off: set {Section}.enabled = on.");
        }

        var handshake = new HandshakeRules(config.GetString("min-version"), ReadList(config, "cipher-suites"), Invalid);
        var (names, hosts) = (ReadList(config, "allowed-common-names"), ReadList(config, "allowed-hostnames"));
        if (CertificateRules.FindProblem(hosts) is { } problem) throw Invalid("allowed-hostnames", problem);
        if (config.GetValue("revocation-list")?.IsArray() == true && ReadList(config, "revocation-list").Length > 0)
            throw Invalid("revocation-list", "must be one file. It can contain several lists.");
        return new()
        {
            Section = Section,
            Handshake = handshake,
            Certificate = RequireFile(config, "certificate.path"),
            KeyPath = config.GetString("certificate.key"),
            Password = config.GetString("certificate.password"),
            Authority = RequireFile(config, "authority.path"),
            RevocationList = FindFile(config, "revocation-list"),
            CommonNames = names,
            HostNames = hosts,
            PeerHost = host.Trim('[', ']'),
        };
    }

    /// <summary>
    /// Returns the options for an outgoing connection. This node presents its certificate, and requires the peer to present one
    /// that the CA issued for the host.
    /// </summary>
    public static SslClientAuthenticationOptions CreateClientOptions(LoadedTls tls, string host, Action<CertificateVerdict> report) => new()
    {
        TargetHost = host,
        ClientCertificateContext = tls.Certificate,
        EnabledSslProtocols = tls.Handshake.Protocols,
        CipherSuitesPolicy = tls.Handshake.Suites,
        CertificateChainPolicy = CertificateFile.CreatePolicy(tls.Authorities),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
        {
            var verdict = tls.ValidateMember(certificate, chain);
            if (verdict.Rejection is null && errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
                verdict = new($"its certificate is not valid for {host}");
            return IsAccepted(verdict, report);
        },
    };

    /// <summary>Returns the options for an incoming connection. Both sides must present a certificate issued by the CA.</summary>
    public static SslServerAuthenticationOptions CreateServerOptions(LoadedTls tls, Action<CertificateVerdict> report) => new()
    {
        ServerCertificateContext = tls.Certificate,
        ClientCertificateRequired = true,
        AllowTlsResume = false,
        EnabledSslProtocols = tls.Handshake.Protocols,
        CipherSuitesPolicy = tls.Handshake.Suites,
        CertificateChainPolicy = CertificateFile.CreatePolicy(tls.Authorities),
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => IsAccepted(tls.ValidateMember(certificate, chain), report),
    };

    private static InvalidOperationException Invalid(string key, string problem) => new($"{Section}.{key} {problem}");

    /// <summary>Reads a list. An environment variable or a command-line flag supplies it as one comma-separated string.</summary>
    private static string[] ReadList(Config config, string key) => config.GetValue(key)?.IsArray() == true
        ? [.. config.GetStringList(key)]
        : (config.GetString(key) ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static bool IsAccepted(CertificateVerdict verdict, Action<CertificateVerdict> report)
    {
        report(verdict);
        return verdict.Rejection is null;
    }

    private static FileSetting? FindFile(Config config, string key) =>
        config.GetString(key) is { Length: > 0 } path ? new($"{Section}.{key}", path) : null;

    private static FileSetting RequireFile(Config config, string key) => FindFile(config, key)
        ?? throw new IOException($"{Section}.{key} is missing: TLS needs this member's certificate and the CA certificate.");
}
