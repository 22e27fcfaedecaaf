using ActorQuorum.Platform.Certificates;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Reads the <c>server.tls</c> section of a node's configuration. It rejects contradictory or ineffective keys, so that a mistake never
/// silently weakens security.
/// </summary>
internal static class ServerTlsReader
{
    /// <summary>The keys that restrict which client certificates are accepted.</summary>
    private static readonly string[] s_clientRules = ["revocation-list", "allowed-common-names", "allowed-hostnames"];

    public static AddressReader GetAddressReader(ServerTlsOptions? tls) => new(tls is not null, "server.tls.certificate");

    /// <summary>Returns null if the client address does not use TLS.</summary>
    public static ServerTlsOptions? Read(SettingsSection section)
    {
        var mode = section.Choice<ClientCertificates>("client-certificates");
        var allowsPlain = section.Flag("allow-plain");
        var (certificate, authority) = (section.OptionalPath("certificate"), section.OptionalPath("authority"));
        var clientRule = s_clientRules.FirstOrDefault(key => section.Texts(key).Count > 0);
        if (certificate is null)
        {
            // A user who sets any other TLS key expects encryption, so fail rather than silently serve plaintext.
            string[] textKeys = ["key", "password", "authority", "min-version"];
            var ineffectiveKey = textKeys.FirstOrDefault(key => section.OptionalText(key) is not null)
                ?? clientRule ?? (section.Texts("cipher-suites").Count > 0 ? "cipher-suites" : null)
                ?? (mode != ClientCertificates.Off ? "client-certificates" : allowsPlain ? "allow-plain" : null);
            return ineffectiveKey is null
                ? null
                : throw section.Error(ineffectiveKey, "has no effect without a certificate: set server.tls.certificate.");
        }

        if (mode != ClientCertificates.Off && authority is null)
            throw section.Error("client-certificates", "requires a CA certificate: set server.tls.authority.");
        if (mode == ClientCertificates.Off && (authority is null ? clientRule : "authority") is { } unusedKey)
            throw section.Error(
                unusedKey,
                "has no effect, because clients are not asked for certificates: "
                + "set server.tls.client-certificates to required or optional.");
        if (allowsPlain && mode == ClientCertificates.Required)
            throw section.Error(
                "allow-plain", "contradicts server.tls.client-certificates = required: use optional until all clients use TLS.");
        if (CertificateRules.FindProblem(section.Texts("allowed-hostnames")) is { } problem)
            throw section.Error("allowed-hostnames", problem);

        // The constructor validates the version and the cipher suites.
        _ = new HandshakeRules(section.OptionalText("min-version"), section.Texts("cipher-suites"), section.Error);
        return new()
        {
            Certificate = certificate,
            Key = section.OptionalPath("key"),
            Password = section.OptionalText("password"),
            ClientCertificates = mode,
            Authority = authority,
            AllowsPlain = allowsPlain,
            MinVersion = section.OptionalText("min-version"),
            CipherSuites = section.Texts("cipher-suites"),
            RevocationList = section.OptionalPath("revocation-list"),
            AllowedCommonNames = section.Texts("allowed-common-names"),
            AllowedHostNames = section.Texts("allowed-hostnames"),
        };
    }
}
