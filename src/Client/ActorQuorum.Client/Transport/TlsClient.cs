using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Client.Transport;

/// <summary>The names of the TLS settings, as they appear in error messages.</summary>
internal sealed record TlsSettingNames(string Authority, string Certificate, string Key)
{
    public static TlsSettingNames Default { get; } = new("AuthorityFile", "CertificateFile", "KeyFile");
}

/// <summary>
/// Performs the client's TLS handshakes with nodes, using the configured CAs and client certificate, and explains why a handshake or a
/// server certificate was rejected.
/// </summary>
/// <remarks>Each new connection uses the current contents of the files, so that they can be renewed while the application runs.</remarks>
internal sealed class TlsClient(
    ReloadedFiles<X509ChainPolicy>? trust, ReloadedFiles<SslStreamCertificateContext>? clientCertificate, TlsSettingNames names)
{
    /// <summary>
    /// An additional check that can accept a server certificate which the CAs have not signed. The host name must still match.
    /// </summary>
    public Func<X509Certificate2, X509Chain?, bool>? AlsoTrusts { get; set; }

    public bool HasCertificate => clientCertificate is not null;

    /// <summary>Why the caller's client certificate is not presented, for error messages. Null unless it was withheld.</summary>
    public string? WithholdingReason { get; private init; }

    public ExpirySchedule? CertificateExpiry => clientCertificate is null ? null : ExpirySchedule.Of(clientCertificate.Current);

    /// <summary>Uses the system trust store and no client certificate.</summary>
    public static TlsClient CreateDefault(TlsSettingNames names) => new(null, null, names);

    /// <summary>Loads the CA, certificate and key files.</summary>
    /// <returns>Null if no files are specified. In that case, TLS is used only for https:// endpoints.</returns>
    /// <exception cref="ArgumentException">A file cannot be used.</exception>
    public static TlsClient? Read(string? authority, string? certificate, string? key, TlsSettingNames names, string? password = null)
    {
        if (certificate is null && key is not null)
            throw new ArgumentException($"{names.Key} requires a certificate: specify {names.Certificate}.");
        if (authority is null && certificate is null) return null;
        return new(
            authority is null
                ? null
                : Read(names.Authority, authority, path => CertificateFile.CreatePolicy(CertificateFile.ReadCaCertificates(path))),
            certificate is null
                ? null
                : Read(names.Certificate, certificate, path => CertificateFile.ReadWithPrivateKey(path, key, password), key),
            names);
    }

    /// <summary>Returns a client that trusts the same CAs but presents no client certificate.</summary>
    public TlsClient WithholdCertificate(string reason) => HasCertificate ? new(trust, null, names) { WithholdingReason = reason } : this;

    /// <summary>Performs the TLS handshake on a new connection.</summary>
    /// <exception cref="IOException">The server has no valid certificate, or does not support TLS.</exception>
    public async Task<SslStream> HandshakeAsync(Stream connection, string host, CancellationToken cancellationToken)
    {
        string? validationError = null;
        var stream = new SslStream(connection);
        try
        {
            await stream.AuthenticateAsClientAsync(CreateOptions(host, error => validationError = error), cancellationToken)
                .ConfigureAwait(false);
            return stream;
        }
        catch (Exception e)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            if (e is AuthenticationException or IOException)
                throw new IOException(
                    validationError
                    ?? $"the TLS handshake failed: {e.GetBaseException().Message.TrimEnd('.')}. Does this port support TLS?", e);
            throw;
        }
    }

    /// <summary>
    /// Creates the handshake options. <paramref name="onRejected"/> is called with the reason if the server's certificate is rejected.
    /// </summary>
    public SslClientAuthenticationOptions CreateOptions(string host, Action<string>? onRejected = null) => new()
    {
        TargetHost = host,
        ApplicationProtocols = [SslApplicationProtocol.Http2],
        ClientCertificateContext = clientCertificate?.Current,
        CertificateChainPolicy = trust?.Current,
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
        {
            var error = Validate(host, certificate, chain, errors);
            if (error is not null) onRejected?.Invoke(error);
            return error is null;
        },
    };

    private static ReloadedFiles<T> Read<T>(string setting, string path, Func<string, T> read, string? keyPath = null)
        where T : class
    {
        try
        {
            return new(keyPath is null ? [path] : [path, keyPath], () => read(path), onReload: static _ => { }, TimeProvider.System);
        }
        catch (Exception e) when (CertificateFile.IsUnreadable(e))
        {
            throw new ArgumentException($"{setting} cannot be read from {path}: {e.Message}", e);
        }
    }

    /// <summary>Returns why a server's certificate is rejected, or null if it is valid.</summary>
    private string? Validate(string host, X509Certificate? presented, X509Chain? chain, SslPolicyErrors errors)
    {
        if (presented is not X509Certificate2 certificate) return "it has no certificate";
        if (trust is not null && errors != SslPolicyErrors.None && chain?.BuildToAnchor(certificate) == true)
            errors &= ~SslPolicyErrors.RemoteCertificateChainErrors;
        if (errors == SslPolicyErrors.None) return null;
        if (errors == SslPolicyErrors.RemoteCertificateChainErrors && AlsoTrusts?.Invoke(certificate, chain) == true) return null;
        return errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors)
            ? CertificateFile.Explain(
                certificate, chain, "its certificate is not valid for server authentication",
                trust is null
                    ? $"its certificate is not signed by a trusted CA: specify the certificate authority with {names.Authority}"
                    : $"its certificate is not signed by a trusted CA: check that {names.Authority} is the CA of this cluster")
            : $"its certificate is not for {host}, but for {string.Join(", ", GetHosts(certificate))}";
    }

    private static IEnumerable<string> GetHosts(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(
            names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(address => address.ToString())));
}
