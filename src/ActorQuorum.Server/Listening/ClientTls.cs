using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Configuration;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Listening;

/// <summary>Server-side TLS for client connections. It presents the node's certificate and validates client certificates.</summary>
internal sealed class ClientTls
{
    /// <summary>The reasons for refusing a certificate differ within this many letters, and none of these comes from the client.</summary>
    private const int KindLength = 24;

    private static readonly List<SslApplicationProtocol> s_protocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];

    private readonly ServerTlsOptions _options;
    private readonly RefusedConnectionLog _refusalLog;
    private readonly ILogger _log;
    private readonly TimeProvider _time;
    private readonly HandshakeRules _handshake;
    private readonly ReloadedFiles<LoadedCertificates> _files;

    /// <exception cref="IOException">A file cannot be used.</exception>
    public ClientTls(ServerTlsOptions options, RefusedConnectionLog refusalLog, ILogger log, TimeProvider time)
    {
        (_options, _refusalLog, _log, _time) = (options, refusalLog, log, time);
        _handshake = new(options.MinVersion, options.CipherSuites, (key, problem) => new IOException($"server.tls.{key} {problem}"));
        if (CertificateRules.FindProblem(options.AllowedHostNames) is { } wrongHost)
            throw new IOException($"server.tls.allowed-hostnames {wrongHost}");
        string?[] paths = [options.Certificate, options.Key, options.Authority, options.RevocationList];
        _files = new(paths.OfType<string>(), ReadFiles, OnReload, time);
        WarnIfExpired(_files.Current.Certificate.TargetCertificate);
        if (AllowsPlain) log.LogWarning("clients can still connect without TLS: remove server.tls.allow-plain when all of them use it");
    }

    public bool AllowsPlain => _options.AllowsPlain;

    /// <returns>The secured connection, or null if the handshake failed. Failures are logged.</returns>
    /// <exception cref="OperationCanceledException">The client was too slow.</exception>
    public async Task<TlsConnection?> HandshakeAsync(ConnectionContext connection, CancellationToken cancellationToken)
    {
        // A handshake takes about a millisecond of CPU time, so do not run it on the accept loop.
        await Task.Yield();
        var stream = new SslStream(new PipeStream(connection.Transport));
        string? validationError = null;
        var files = _files.Current;
        var handshake = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = files.Certificate,
            ApplicationProtocols = s_protocols,
            AllowRenegotiation = false,

            // A resumed session lacks the client's intermediate certificates.
            AllowTlsResume = _options.ClientCertificates == ClientCertificates.Off,
            EnabledSslProtocols = _handshake.Protocols,
            CipherSuitesPolicy = _handshake.Suites,
            ClientCertificateRequired = _options.ClientCertificates != ClientCertificates.Off,
            CertificateChainPolicy = CertificateFile.CreatePolicy(files.Authorities),
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                (validationError = Validate(certificate, chain, errors, files.Rules)) is null,
        };
        try
        {
            await stream.AuthenticateAsServerAsync(handshake, cancellationToken);
            return new TlsConnection(connection, stream);
        }
        catch (Exception cause) when (cause is not OperationCanceledException)
        {
            // Any exception is possible, because a certificate can be malformed in many ways.
            var kind = validationError is null ? "handshake" : validationError[..KindLength];
            _refusalLog.Add(connection, kind, validationError ?? DescribeFailure(cause));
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
    private string? Validate(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors, CertificateRules rules)
    {
        if (certificate is not X509Certificate2 presented)
        {
            return _options.ClientCertificates == ClientCertificates.Required
                ? "it has no certificate, but server.tls.client-certificates is required"
                : null;
        }

        var refusal = errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors)
            ? CertificateFile.Explain(
                presented, chain, "its certificate is not valid for client authentication",
                "its certificate is not signed by an authority in server.tls.authority")
            : rules.Check(presented, chain);
        return refusal is null ? null : $"{refusal}: {presented.Subject}";
    }

    private static string DescribeFailure(Exception cause)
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
            ? $"it rejected this node's certificate ({text}): "
                + "configure the client to trust the certificate authority, and use a host name from the certificate"
            : $"the TLS handshake failed: {text}";
    }

    private LoadedCertificates ReadFiles() => new(
        Read("certificate", _options.Certificate, path => CertificateFile.ReadWithPrivateKey(path, _options.Key, _options.Password)),
        _options.Authority is { } authority ? Read("authority", authority, CertificateFile.ReadAuthorities) : [],
        new(
            "server.tls", _options.RevocationList is { } list ? Read("revocation-list", list, path => new RevokedCertificates(path)) : null,
            _options.AllowedCommonNames, _options.AllowedHostNames));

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

        var certificate = _files.Current.Certificate.TargetCertificate;
        _log.LogInformation(
            "the certificate files for clients were reloaded; the certificate is valid until {End:u}",
            certificate.NotAfter.ToUniversalTime());
        WarnIfExpired(certificate);
    }

    private void WarnIfExpired(X509Certificate2 certificate)
    {
        if (certificate.NotAfter < _time.GetUtcNow())
        {
            _log.LogError(
                "the certificate in {Path} expired at {End:u}, so clients will refuse this node: replace the file",
                _options.Certificate, certificate.NotAfter.ToUniversalTime());
        }
    }

    private sealed record LoadedCertificates(
        SslStreamCertificateContext Certificate, X509Certificate2Collection Authorities, CertificateRules Rules);
}
