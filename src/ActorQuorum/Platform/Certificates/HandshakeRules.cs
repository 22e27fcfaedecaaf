using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Platform.Certificates;

/// <summary>
/// The TLS versions and cipher suites that a port accepts, parsed from its <c>min-version</c> and <c>cipher-suites</c> settings. A setting
/// that the platform cannot enforce is an error.
/// </summary>
internal sealed class HandshakeRules
{
    /// <summary>Windows Server 2022 is the first Windows with TLS 1.3.</summary>
    private const int WindowsBuildWithTls13 = 20348;

    private static readonly TlsCipherSuite[] s_tls13Suites =
        [TlsCipherSuite.TLS_AES_128_GCM_SHA256, TlsCipherSuite.TLS_AES_256_GCM_SHA384, TlsCipherSuite.TLS_CHACHA20_POLY1305_SHA256];

    /// <summary>Parses the settings.</summary>
    /// <param name="minVersion">1.2 or 1.3. Null or empty leaves the choice to the operating system.</param>
    /// <param name="cipherSuites">Names from the IANA registry. An empty list leaves the choice to the operating system.</param>
    /// <param name="fail">Creates the error from the key of a setting and its problem.</param>
    public HandshakeRules(string? minVersion, IReadOnlyList<string> cipherSuites, Func<string, string, Exception> fail)
    {
        Protocols = ReadVersions(minVersion, problem => fail("min-version", problem));
        if (cipherSuites.Count > 0) Suites = ReadSuites(cipherSuites, Protocols, problem => fail("cipher-suites", problem));
    }

    public SslProtocols Protocols { get; }

    public CipherSuitesPolicy? Suites { get; }

    /// <summary>Whether one of the listed TLS 1.2 suites works with a certificate's key type. TLS 1.3 suites work with any key.</summary>
    public bool SupportsKeyOf(X509Certificate2 certificate)
    {
        if (!OperatingSystem.IsLinux() || Suites is null) return true;
        using var rsa = certificate.GetRSAPublicKey();
        var needed = rsa is null ? "_ECDSA_WITH_" : "_RSA_WITH_";
        var names = Suites.AllowedCipherSuites.Select(suite => suite.ToString());
        var tls12Names = names.Where(name => name.Contains("_WITH_", StringComparison.Ordinal)).ToList();
        return tls12Names.Count == 0 || tls12Names.Exists(name => name.Contains(needed, StringComparison.Ordinal));
    }

#pragma warning disable CA5398 // The operator has named the version.
    private static SslProtocols ReadVersions(string? minVersion, Func<string, Exception> fail)
    {
        var hasTls13 = OperatingSystem.IsLinux() || OperatingSystem.IsWindowsVersionAtLeast(10, 0, WindowsBuildWithTls13);
        return minVersion?.ToUpperInvariant() switch
        {
            null or "" => SslProtocols.None,
            "1.2" or "TLS1.2" or "TLSV1.2" => hasTls13 ? SslProtocols.Tls12 | SslProtocols.Tls13 : SslProtocols.Tls12,
            "1.3" or "TLS1.3" or "TLSV1.3" => hasTls13
                ? SslProtocols.Tls13
                : throw fail("cannot be enforced, because .NET serves TLS 1.3 only on Linux, Windows 11 and Windows Server 2022 or later."),
            _ => throw fail($"must be 1.2 or 1.3, but is \"{minVersion}\"."),
        };
    }

    /// <summary>Parses the cipher suites. As in etcd, a list with only TLS 1.2 suites leaves the TLS 1.3 suites enabled.</summary>
    private static CipherSuitesPolicy ReadSuites(IReadOnlyList<string> names, SslProtocols protocols, Func<string, Exception> fail)
    {
        if (!OperatingSystem.IsLinux())
            throw fail("cannot be enforced here, only on Linux. Limit the suites in the system's TLS policy, and remove this setting.");
        var suites = names.Select(name => FindSuite(name) ?? throw fail(
            $"has \"{name}\", which is not a cipher suite. Use IANA's names, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256.")).ToList();

        // Only the names of suites for TLS 1.2 and earlier contain "_WITH_".
        var hasTls13Suite = suites.Exists(suite => !suite.ToString().Contains("_WITH_", StringComparison.Ordinal));
        if (!hasTls13Suite && protocols == SslProtocols.Tls13) throw fail("has only TLS 1.2 suites, but the minimum TLS version is 1.3.");
        try
        {
            return new(hasTls13Suite ? suites : [.. suites, .. s_tls13Suites]);
        }
        catch (Exception failure) when (failure is PlatformNotSupportedException or CryptographicException)
        {
            throw fail($"cannot be enforced by this machine's OpenSSL: {failure.Message}");
        }
    }
#pragma warning restore CA5398

    /// <summary>
    /// Parses a suite's name. Like Go, and therefore etcd, it also accepts the ChaCha20 suites without their <c>_SHA256</c> suffix.
    /// </summary>
    private static TlsCipherSuite? FindSuite(string name)
    {
        var full = name.EndsWith("_POLY1305", StringComparison.OrdinalIgnoreCase) ? $"{name}_SHA256" : name;
        return full.StartsWith("TLS_", StringComparison.OrdinalIgnoreCase) && !full.Contains(',', StringComparison.Ordinal)
            && Enum.TryParse<TlsCipherSuite>(full, ignoreCase: true, out var suite)
                ? suite
                : null;
    }
}
