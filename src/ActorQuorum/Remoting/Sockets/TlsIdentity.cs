using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Tls;
using Akka.Configuration;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>A member's certificate, and the certificate authority (CA) that issues certificates to members.</summary>
internal sealed class TlsIdentity
{
    private const string Section = "akka.remote.socket.tls";

    /// <summary>The settings that only TLS can honour.</summary>
    private static readonly string[] s_tlsKeys =
        ["certificate.path", "min-version", "cipher-suites", "revocation-list", "allowed-common-names", "allowed-hostnames"];

    private readonly SslStreamCertificateContext _certificate;
    private readonly X509Certificate2Collection _authorities;
    private readonly HandshakeRules _handshake;
    private readonly CertificateRules _rules;

    private TlsIdentity(
        SslStreamCertificateContext certificate, X509Certificate2Collection authorities, HandshakeRules handshake, CertificateRules rules)
    {
        _certificate = certificate;
        _authorities = authorities;
        _handshake = handshake;
        _rules = rules;
    }

    /// <summary>Loads the certificates, and reloads them whenever their files change.</summary>
    /// <param name="config">The <c>tls</c> section.</param>
    /// <param name="onReload">Called after each reload, with the exception if the reload failed.</param>
    /// <returns>Null if TLS is off.</returns>
    /// <exception cref="InvalidOperationException">The settings contradict each other.</exception>
    /// <exception cref="IOException">A certificate is missing or unreadable.</exception>
    public static ReloadedFiles<TlsIdentity>? Load(Config config, Action<Exception?> onReload)
    {
        var path = config.GetString("certificate.path");
        var key = config.GetString("certificate.key");
        var password = config.GetString("certificate.password");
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
        var revocations = config.GetString("revocation-list");
        var files = new[] { path, key, config.GetString("authority.path"), revocations }.Where(file => !string.IsNullOrEmpty(file));
        return new(files, ReadAll, onReload, TimeProvider.System);

        TlsIdentity ReadAll() => new(
            Read(config, "certificate.path", file => CertificateFile.ReadWithPrivateKey(file, key, password)),
            Read(config, "authority.path", CertificateFile.ReadAuthorities), handshake, new(Section, ReadRevoked(), names, hosts));

        RevokedCertificates? ReadRevoked() =>
            string.IsNullOrEmpty(revocations) ? null : Read(config, "revocation-list", file => new RevokedCertificates(file));
    }

    /// <summary>
    /// Returns the options for an outgoing connection. This node presents its certificate, and requires the peer to present one
    /// that the CA issued for the host.
    /// </summary>
    /// <param name="host">The host.</param>
    /// <param name="onRefused">Called with the reason if the other side's certificate is refused.</param>
    public SslClientAuthenticationOptions CreateClientOptions(string host, Action<string> onRefused) => new()
    {
        TargetHost = host,
        ClientCertificateContext = _certificate,
        EnabledSslProtocols = _handshake.Protocols,
        CipherSuitesPolicy = _handshake.Suites,
        CertificateChainPolicy = CertificateFile.CreatePolicy(_authorities),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) => IsAccepted(
            Validate(certificate, chain)
                ?? (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) ? $"its certificate is not valid for {host}" : null),
            onRefused),
    };

    /// <summary>
    /// Returns the options for an incoming connection. Both sides must present a certificate issued by the CA.
    /// </summary>
    /// <param name="onRefused">Called with the reason if the other side's certificate is refused.</param>
    public SslServerAuthenticationOptions CreateServerOptions(Action<string> onRefused) => new()
    {
        ServerCertificateContext = _certificate,
        ClientCertificateRequired = true,
        AllowTlsResume = false,
        EnabledSslProtocols = _handshake.Protocols,
        CipherSuitesPolicy = _handshake.Suites,
        CertificateChainPolicy = CertificateFile.CreatePolicy(_authorities),
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => IsAccepted(Validate(certificate, chain), onRefused),
    };

    private static InvalidOperationException Invalid(string key, string problem) => new($"{Section}.{key} {problem}");

    /// <summary>A variable or a flag holds a list in one string, separated by commas.</summary>
    private static string[] ReadList(Config config, string key) => config.GetValue(key)?.IsArray() == true
        ? [.. config.GetStringList(key)]
        : (config.GetString(key) ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static bool IsAccepted(string? refusal, Action<string> onRefused)
    {
        if (refusal is not null) onRefused(refusal);
        return refusal is null;
    }

    /// <summary>
    /// Returns why a certificate does not prove membership, or null if it does. The CA must have signed it, either directly or
    /// through intermediate certificates that the peer presented.
    /// </summary>
    private string? Validate(X509Certificate? certificate, X509Chain? presentedChain)
    {
        if (certificate is not X509Certificate2 member) return "it presented no certificate";

        // For an inbound connection, SslStream requires only the clientAuth extended key usage, which user certificates also have.
        // Build a separate chain that requires serverAuth, so that a user cannot pose as a member.
        using var chain = new X509Chain { ChainPolicy = CertificateFile.CreatePolicy(_authorities) };
        chain.ChainPolicy.ApplicationPolicy.Add(CertificateFile.ServerPurpose);
        if (presentedChain is not null) chain.ChainPolicy.ExtraStore.AddRange(presentedChain.ChainPolicy.ExtraStore);
        return chain.Build(member) ? _rules.Check(member, chain) : CertificateFile.Explain(
            member, chain, "it presented a user certificate instead of a member certificate",
            "its certificate is not signed by this cluster's certificate authority");
    }

    private static T Read<T>(Config config, string key, Func<string, T> read)
    {
        var path = config.GetString(key);
        if (string.IsNullOrEmpty(path))
            throw new IOException($"{Section}.{key} is missing: TLS needs this member's certificate and the CA certificate.");
        try
        {
            return read(path);
        }
        catch (Exception cause) when (CertificateFile.IsUnreadable(cause))
        {
            // Omit the inner exception, because Akka wraps this exception and only the innermost message is displayed.
            throw new IOException($"{Section}.{key} cannot be read from \"{path}\": {cause.Message}");
        }
    }
}
