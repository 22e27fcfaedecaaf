using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Tls;

/// <summary>Reads the TLS certificates of members and clients from files.</summary>
internal static class CertificateFile
{
    private const int MaxFileBytes = 1 << 20;

    /// <summary>The extended key usage for server authentication. A certificate that lists no usages is also valid for a server.</summary>
    public static Oid ServerPurpose { get; } = new("1.3.6.1.5.5.7.3.1");

    public static Oid ClientPurpose { get; } = new("1.3.6.1.5.5.7.3.2");

    /// <summary>Whether an exception means that a file is missing or has no usable content.</summary>
    public static bool IsUnreadable(Exception e) =>
        e is IOException or UnauthorizedAccessException or CryptographicException
            or NotSupportedException // The private key cannot sign.
            or ArgumentException; // The private key belongs to another certificate.

    /// <summary>Reads a certificate with its private key. The file may also contain intermediate CA certificates.</summary>
    /// <param name="path">A PEM or PKCS#12 file.</param>
    /// <param name="keyPath">The PEM file of the private key; null or empty if the key is in <paramref name="path"/>.</param>
    /// <param name="password">Decrypts the private key; null or empty if it is not encrypted.</param>
    /// <exception cref="Exception">The file cannot be used. See <see cref="IsUnreadable"/>.</exception>
    public static SslStreamCertificateContext ReadWithPrivateKey(string path, string? keyPath, string? password)
    {
        try
        {
            return ReadContext(path, keyPath, password);
        }
        catch (CryptographicException unknown) when (FindUnsupportedKey(unknown) is not null)
        {
            throw new CryptographicException(
                $"It has an {FindUnsupportedKey(unknown)} key, which .NET cannot use for TLS. Use an ECDSA or RSA key.");
        }
    }

    /// <summary>Whether a file has a private key that needs a password. Returns false for a corrupt file.</summary>
    public static bool IsEncrypted(string path)
    {
        const int InvalidPassword = unchecked((int)0x80070056);
        try
        {
            var content = Read(path);
            var text = ToText(content);
            if (IsPem(text)) return text.Contains("-----BEGIN ENCRYPTED PRIVATE KEY-----", StringComparison.Ordinal);
            X509CertificateLoader.LoadPkcs12(content, password: null).Dispose();
            return false;
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            return e.HResult == InvalidPassword;
        }
    }

    /// <summary>Reads the trusted CA certificates.</summary>
    /// <param name="path">A PEM file with one or more certificates, or a DER file.</param>
    /// <exception cref="Exception">The file cannot be used. See <see cref="IsUnreadable"/>.</exception>
    public static X509Certificate2Collection ReadCaCertificates(string path)
    {
        var content = Read(path);
        var text = ToText(content);
        if (!IsPem(text)) return [X509CertificateLoader.LoadCertificate(content)];
        var caCertificates = new X509Certificate2Collection();
        caCertificates.ImportFromPem(text);
        return caCertificates.Count > 0 ? caCertificates : throw new CryptographicException("It has no certificate.");
    }

    /// <summary>Returns the blocks with a label from a PEM file, or the whole content of a DER file.</summary>
    /// <exception cref="Exception">The file cannot be used. See <see cref="IsUnreadable"/>.</exception>
    public static List<byte[]> ReadBlocks(string path, string label, int maxBytes)
    {
        var content = Read(path, maxBytes);
        var text = ToText(content);
        if (!IsPem(text)) return [content];
        List<byte[]> blocks = [];
        for (var rest = text.AsSpan(); PemEncoding.TryFind(rest, out var block); rest = rest[block.Location.End..])
            if (rest[block.Label].SequenceEqual(label))
                blocks.Add(Convert.FromBase64String(rest[block.Base64Data].ToString()));

        // PemEncoding.TryFind silently skips a block that is corrupt or still being written, so count the BEGIN lines to detect one.
        var begun = text.AsSpan().Count($"-----BEGIN {label}-----");
        return begun == 0 ? throw new CryptographicException($"It has no block \"{label}\".")
            : blocks.Count < begun ? throw new CryptographicException($"A block \"{label}\" is corrupt or incomplete.")
            : blocks;
    }

    /// <summary>Creates a policy that trusts only these CAs, ignores the system trust store and never downloads certificates.</summary>
    public static X509ChainPolicy CreatePolicy(X509Certificate2Collection caCertificates)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(caCertificates);
        return policy;
    }

    /// <summary>Creates a chain that requires a server's certificate from one of these CAs. The caller builds it.</summary>
    public static X509Chain CreateServerChain(X509Certificate2Collection caCertificates, X509Certificate2Collection? intermediates)
    {
        var chain = new X509Chain { ChainPolicy = CreatePolicy(caCertificates) };
        chain.ChainPolicy.ApplicationPolicy.Add(ServerPurpose);
        chain.ChainPolicy.ExtraStore.AddRange(intermediates ?? []);
        return chain;
    }

    /// <summary>Explains why a chain is invalid.</summary>
    /// <param name="certificate">The remote certificate.</param>
    /// <param name="chain">The chain that failed validation.</param>
    /// <param name="wrongPurpose">The message to return if the extended key usage is wrong.</param>
    /// <param name="untrusted">The message to return for an unknown certificate authority or any other problem.</param>
    public static string Explain(X509Certificate2 certificate, X509Chain? chain, string wrongPurpose, string untrusted)
    {
        var problems = (chain?.ChainStatus ?? []).Aggregate(X509ChainStatusFlags.NoError, (all, status) => all | status.Status);
        return problems.HasFlag(X509ChainStatusFlags.NotTimeValid)
                ? "its certificate has expired or is not valid yet "
                    + $"(valid from {certificate.NotBefore.ToUniversalTime():u} to {certificate.NotAfter.ToUniversalTime():u})"
            : problems.HasFlag(X509ChainStatusFlags.NotValidForUsage) && chain!.HasAnchor() ? wrongPurpose
            : untrusted;
    }

    private static SslStreamCertificateContext ReadContext(string path, string? keyPath, string? password)
    {
        var content = Read(path);
        var chain = new X509Certificate2Collection();
        X509Certificate2 leaf;
        if (ToText(content) is var text && IsPem(text))
        {
            leaf = PemKeyPair.Load(text, string.IsNullOrEmpty(keyPath) ? text : ToText(Read(keyPath)), keyPath, password);
            if (!OperatingSystem.IsLinux())
            {
                // Only OpenSSL supports ephemeral keys for TLS, so round-trip the key through PKCS#12, whose key derivation is slow.
                using var ephemeral = leaf;
                leaf = X509CertificateLoader.LoadPkcs12(ephemeral.Export(X509ContentType.Pkcs12), null);
            }

            chain.ImportFromPem(text);
            chain.RemoveAt(0);
        }
        else
        {
            chain = X509CertificateLoader.LoadPkcs12Collection(content, password);
            leaf = chain.FirstOrDefault(certificate => certificate.HasPrivateKey)
                ?? throw new CryptographicException("It has no private key.");
            chain.Remove(leaf);
        }

        // Do not download missing intermediate certificates.
        return SslStreamCertificateContext.Create(leaf, chain, offline: true);
    }

    /// <summary>.NET's message names the algorithm only by its OID (RFC 8410 §3, RFC 4055 §3.1).</summary>
    private static string? FindUnsupportedKey(CryptographicException failure) =>
        failure.Message.Contains("1.3.101.112", StringComparison.Ordinal) ? "Ed25519"
        : failure.Message.Contains("1.3.101.113", StringComparison.Ordinal) ? "Ed448"
        : failure.Message.Contains("1.2.840.113549.1.1.10", StringComparison.Ordinal) ? "RSA-PSS"
        : null;

    private static bool IsPem(string text) => text.Contains("-----BEGIN ", StringComparison.Ordinal);

    /// <summary>
    /// Decodes a file that may be PEM. Invalid bytes are no error, because the file may be DER, and PEM ignores the text between blocks.
    /// </summary>
    private static string ToText(byte[] content)
    {
        using var reader = new StreamReader(new MemoryStream(content));

        // A bundle of concatenated files can have a byte order mark before each block, and PemEncoding would silently skip those blocks.
        return reader.ReadToEnd().Replace('\uFEFF', '\n');
    }

    private static byte[] Read(string path, int maxBytes = MaxFileBytes)
    {
        using var file = File.OpenRead(path);
        if (file.Length > maxBytes)
            throw new IOException($"{path} has {file.Length} bytes, which is too large for a certificate. The limit is {maxBytes}.");
        var content = new byte[file.Length];
        file.ReadExactly(content);
        return content;
    }
}
