using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Configuration;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// Performs the TLS handshake on the client port: it presents the node's certificate, validates client certificates, and closes connections
/// whose certificate is later revoked. Certificate files are reloaded when they change.
/// </summary>
internal sealed class ClientTls : IDisposable
{
    /// <summary>
    /// Log messages are throttled per kind of rejection, and the kind is this many leading characters of the reason. That is enough to tell
    /// the reasons apart, and too short to include text from the client.
    /// </summary>
    private const int KindLength = 24;

    private static readonly List<SslApplicationProtocol> s_protocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];

    private readonly ServerTlsOptions _options;
    private readonly RejectedConnectionLogger _rejectionLogger;
    private readonly ILogger _log;

    /// <exception cref="IOException">A file cannot be used.</exception>
    public ClientTls(ServerTlsOptions options, RejectedConnectionLogger rejectionLogger, ILogger log, TimeProvider time)
    {
        _options = options;
        _rejectionLogger = rejectionLogger;
        _log = log;
        if (CertificateRules.FindProblem(options.AllowedHostNames) is { } wrongHost)
            throw new IOException($"server.tls.allowed-hostnames {wrongHost}");
        Files = new(options.ToPortSettings(), OnReload, time);
        Files.Start();
        if (AllowsPlain) log.LogWarning("clients can still connect without TLS: remove server.tls.allow-plain when all of them use it");
    }

    public bool AllowsPlain => _options.AllowsPlain;

    public PortTls Files { get; }

    /// <summary>The node, which is needed to recognize the certificates of other members. Null while the node loads its data.</summary>
    public IServedNode? Node { get; init; }

    public void Dispose() => Files.Dispose();

    /// <returns>The secured connection, or null if the handshake failed. Failures are logged.</returns>
    /// <exception cref="OperationCanceledException">The client was too slow.</exception>
    public async Task<TlsConnection?> HandshakeAsync(ConnectionContext connection, CancellationToken cancellationToken)
    {
        // A handshake takes about a millisecond of CPU time, so do not run it on the accept loop.
        await Task.Yield();
        var stream = new SslStream(new PipeStream(connection.Transport));
        string? validationError = null;
        ChainLink[] presentedChain = [];
        ChainLink[] memberChain = [];
        var files = await Files.RefreshAsync();
        var handshake = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = files.Certificate,
            ApplicationProtocols = s_protocols,
            AllowRenegotiation = false,

            // Disable session resumption with client certificates, because a resumed session lacks the client's intermediate certificates.
            AllowTlsResume = _options.ClientCertificates == ClientCertificates.Off,
            EnabledSslProtocols = files.Handshake.Protocols,
            CipherSuitesPolicy = files.Handshake.Suites,
            ClientCertificateRequired = _options.ClientCertificates != ClientCertificates.Off,
            CertificateChainPolicy = CertificateFile.CreatePolicy(files.Authorities),
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) => Accepts(certificate, chain, errors),
        };
        try
        {
            await stream.AuthenticateAsServerAsync(handshake, cancellationToken);

            // A handshake that succeeded despite a validation error belongs to a cluster member (see Accepts), which gets restricted
            // access.
            var memberAccess = validationError is null ? null : new MemberAccess(() => Close(connection, validationError));
            return new TlsConnection(connection, stream, memberAccess)
            {
                RevocationWatches =
                [
                    Files.Watch(presentedChain, reason => Close(connection, reason)),
                    Node?.Certificates?.Peers?.Watch(memberChain, reason => Close(connection, reason)),
                ],
            };
        }
        catch (Exception cause) when (cause is not OperationCanceledException)
        {
            // Any exception is possible, because a certificate can be malformed in many ways.
            var kind = validationError is null ? "handshake" : validationError[..KindLength];
            _rejectionLogger.Add(connection, kind, validationError ?? DescribeFailure(cause));
            await stream.DisposeAsync();
            return null;
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }

        // A cluster member whose certificate is not valid as a client's is still accepted, but is restricted to the calls that MemberAccess
        // allows.
        bool Accepts(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
        {
            // The chain is also valid if it ends at a configured CA that is not a root.
            if (errors != SslPolicyErrors.None && certificate is X509Certificate2 leaf && chain?.BuildToAnchor(leaf) == true)
                errors &= ~SslPolicyErrors.RemoteCertificateChainErrors;
            validationError = Validate(certificate, chain, errors, files.Rules);
            if (certificate is not X509Certificate2 presented) return validationError is null;
            presentedChain = ChainLink.ListAll(presented, chain);
            if (validationError is null) return true;

            // The certificate is not valid for a client. Unless it is revoked, accept it if it is this node's own or another member's.
            if (files.Rules.CheckRevocation(presentedChain) is not null) return false;
            if (presented.RawDataMemory.Span.SequenceEqual(files.Certificate.TargetCertificate.RawDataMemory.Span)) return true;

            // If members do not use TLS among themselves, recognize a member by a valid certificate for its client host. Otherwise apply
            // the rules for peer certificates.
            if (Node?.Certificates?.Peers is not { } peers) return errors == SslPolicyErrors.None && HasMemberHost(presented);
            var verdict = peers.Loaded.ValidateMember(presented, chain);
            memberChain = verdict.Chain;

            // A certificate that lists no host names may be a user's, so it must also be valid for some member's peer host.
            return verdict.Rejection is null && (presented.ListsHosts() || HasPeerHost(presented));
        }
    }

    /// <summary>
    /// Whether the certificate names a member's client host, which is the only way to recognize a member when peers do not use TLS.
    /// </summary>
    private bool HasMemberHost(X509Certificate2 certificate) => Node?.View?.Members.Any(
        member => HostAndPort.TryParse(member.ClientAddress) is { } at && certificate.MatchesHostname(at.Host, allowCommonName: false))
        ?? false;

    private bool HasPeerHost(X509Certificate2 certificate) =>
        Node?.View?.Members.Any(member => HostAndPort.TryParse(member.PeerAddress) is { } at && certificate.IsValidFor(at.Host)) ?? false;

    private void Close(ConnectionContext connection, string reason)
    {
        _rejectionLogger.Add(connection, reason[..KindLength], reason);
        connection.Abort(new ConnectionAbortedException("The client's certificate is rejected."));
    }

    /// <summary>Returns why a client's certificate is rejected, or null if it is accepted.</summary>
    private string? Validate(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors, CertificateRules rules)
    {
        if (certificate is not X509Certificate2 presented)
        {
            return _options.ClientCertificates == ClientCertificates.Required
                ? "it has no certificate, but server.tls.client-certificates is required"
                : null;
        }

        var rejection = errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors)
            ? CertificateFile.Explain(
                presented, chain, "its certificate is not valid for client authentication",
                "its certificate is not signed by a CA in server.tls.authority")
            : rules.Check(presented, chain);
        return rejection is null ? null : $"{rejection}: {presented.Subject}";
    }

    private static string DescribeFailure(Exception cause)
    {
        // If the client rejected the certificate, OpenSSL's message contains the TLS alert that the client sent.
        var text = cause.GetBaseException().Message.TrimEnd('.');
        var isCertificateAlert = text.Contains("alert", StringComparison.Ordinal)
            && (text.Contains("certificate", StringComparison.Ordinal) || text.Contains("unknown ca", StringComparison.Ordinal));
        return isCertificateAlert
            ? $"it rejected this node's certificate ({text}): configure the client to trust the CA, "
                + "and use a host name from the certificate"
            : $"the TLS handshake failed: {text}";
    }

    private void OnReload(Exception? failure)
    {
        if (failure is not null)
        {
            _log.LogError(
                "the TLS files of the client port have changed but cannot be loaded, so the previous certificates stay in use: {Reason}",
                failure.Message);
            return;
        }

        var certificate = Files.Loaded.Certificate.TargetCertificate;
        _log.LogInformation(
            "the certificate files for clients were reloaded; the certificate is valid until {End:u}",
            certificate.NotAfter.ToUniversalTime());
    }
}
