using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace ActorQuorum.Tls;

/// <summary>
/// Loads a PEM certificate with its private key for <see cref="CertificateFile"/>, and explains the failures for which .NET has only one
/// generic message.
/// </summary>
internal static class PemKeyPair
{
    /// <param name="certificate">The text of the certificate file.</param>
    /// <param name="key">The text of the file that should have the private key.</param>
    /// <param name="keyPath">The path of that file, or null or empty if it is the certificate file.</param>
    /// <param name="password">Decrypts the private key; null or empty if it is not encrypted.</param>
    public static X509Certificate2 Load(string certificate, string key, string? keyPath, string? password)
    {
        var hasPassword = !string.IsNullOrEmpty(password);
        try
        {
            return hasPassword
                ? X509Certificate2.CreateFromEncryptedPem(certificate, key, password)
                : X509Certificate2.CreateFromPem(certificate, key);
        }
        catch (CryptographicException) when (FindKeyProblem(key, hasPassword) is { } problem)
        {
            throw new CryptographicException(string.IsNullOrEmpty(keyPath) ? $"It {problem}" : $"Its key file \"{keyPath}\" {problem}");
        }
    }

    private static string? FindKeyProblem(string key, bool hasPassword)
    {
        if (!key.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
            return "has no private key in PEM format. Specify the key's file, or convert a DER key with `openssl pkey -inform der`.";
        if (key.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal))
            return "has a key with OpenSSL's legacy encryption. Convert the key with `openssl pkcs8 -topk8`.";
        var isEncrypted = key.Contains("-----BEGIN ENCRYPTED PRIVATE KEY-----", StringComparison.Ordinal);
        return isEncrypted == hasPassword ? null
            : isEncrypted ? "has an encrypted key, but no password is set. Decrypt it with `openssl pkey`, or set a password if you can."
            : "has a key that is not encrypted, but a password is set. Remove the password.";
    }
}
