using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Certificates;
using ActorQuorum.Configuration;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Listening;

/// <summary>Server-side TLS for client connections. It presents the node's certificate and validates client certificates.</summary>
internal sealed class ClientTls
{
    private static readonly List<SslApplicationProtocol> s_protocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];

    private readonly ServerTlsOptions _options;
    private readonly RefusedConnections _refused;
    private readonly ILogger _log;
    private readonly TimeProvider _time;
    private readonly ReloadedFiles<Files> _files;

    /// <exception cref="IOException">A file cannot be used.</exception>
    public ClientTls(ServerTlsOptions options, RefusedConnections refused, ILogger log, TimeProvider time)
    {
        (_options, _refused, _log, _time) = (options, refused, log, time);
        string?[] paths = [options.Certificate, options.Key, options.Authority];
        _files = new(paths.OfType<string>(), ReadFiles, OnReload, time);
        WarnIfExpired(_files.Current.Own.TargetCertificate);
        if (AllowsPlain) log.LogWarning("clients can still connect without TLS: remove server.tls.allow-plain when all of them use it");
    }

    public bool AllowsPlain => _options.AllowsPlain;

    /// <returns>The secured connection, or null if the handshake failed. Failures are logged.</returns>
    /// <exception cref="OperationCanceledException">The client was too slow.</exception>
    public async Task<TlsConnection?> SecureAsync(ConnectionContext connection, CancellationToken cancellationToken)
    {
        // A handshake takes about a millisecond of CPU time, so do not run it on the accept loop.
        await Task.Yield();
        var stream = new SslStream(new PipeStream(connection.Transport));
        string? objection = null;
        var files = _files.Current;
        var handshake = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = files.Own,
            ApplicationProtocols = s_protocols,
            AllowRenegotiation = false,
            ClientCertificateRequired = _options.ClientCertificates != ClientCertificates.Off,
            CertificateChainPolicy = CertificateFile.CreatePolicy(files.Authorities),
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                (objection = Validate(certificate, chain, errors)) is null,
        };
        try
        {
            await stream.AuthenticateAsServerAsync(handshake, cancellationToken);
            return new TlsConnection(connection, stream);
        }
        catch (Exception cause) when (cause is not OperationCanceledException)
        {
            // Any exception is possible, because a certificate can be malformed in many ways.
            _refused.Add(connection, objection is null ? "handshake" : "certificate", objection ?? Explain(cause));
            await stream.DisposeAsync();
            return null;
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns why a client's certificate is refused, or null.</summary>
    private string? Validate(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is not X509Certificate2 shown)
        {
            return _options.ClientCertificates == ClientCertificates.Required
                ? "it has no certificate, but server.tls.client-certificates is required"
                : null;
        }

        return errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors)
            ? CertificateFile.Explain(
                shown, chain, "its certificate is not meant for clients",
                "its certificate is not signed by an authority in server.tls.authority") + $": {shown.Subject}"
            : null;
    }

    private static string Explain(Exception cause)
    {
        while (cause.InnerException is { } inner)
        {
            cause = inner;
        }

        // If the client rejected the certificate, OpenSSL's message contains the TLS alert that the client sent.
        var text = cause.Message.TrimEnd('.');
        var isCertificateAlert = text.Contains("alert", StringComparison.Ordinal)
            && (text.Contains("certificate", StringComparison.Ordinal) || text.Contains("unknown ca", StringComparison.Ordinal));
        return isCertificateAlert
            ? $"it refuses the certificate of this node ({text}): "
                + "configure the client to trust the certificate authority, and use a host name from the certificate"
            : $"the TLS handshake failed: {text}";
    }

    private Files ReadFiles() => new(
        Read("certificate", _options.Certificate, path => CertificateFile.ReadOwn(path, _options.Key, _options.Password)),
        _options.Authority is { } authority ? Read("authority", authority, CertificateFile.ReadAuthorities) : []);

    private static T Read<T>(string key, string path, Func<string, T> read)
    {
        try
        {
            return read(path);
        }
        catch (Exception cause) when (CertificateFile.IsUnreadable(cause))
        {
            throw new IOException($"server.tls.{key} cannot be read from \"{path}\": {cause.Message}", cause);
        }
    }

    private void OnReload(Exception? failure)
    {
        if (failure is not null)
        {
            _log.LogError(
                "the certificate files for clients have changed, but cannot be used, so the old ones stay in use: {Reason}",
                failure.Message);
            return;
        }

        var own = _files.Current.Own.TargetCertificate;
        _log.LogInformation(
            "the certificate files for clients were reloaded; the certificate is valid until {End:u}",
            own.NotAfter.ToUniversalTime());
        WarnIfExpired(own);
    }

    private void WarnIfExpired(X509Certificate2 own)
    {
        if (own.NotAfter < _time.GetUtcNow())
        {
            _log.LogError(
                "the certificate in {Path} expired at {End:u}, so clients will refuse this node: replace the file",
                _options.Certificate, own.NotAfter.ToUniversalTime());
        }
    }

    private sealed record Files(SslStreamCertificateContext Own, X509Certificate2Collection Authorities);
}
