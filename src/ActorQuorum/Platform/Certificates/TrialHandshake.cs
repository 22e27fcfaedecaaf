using System.Net.Security;
using System.Security.Authentication;

namespace ActorQuorum.Platform.Certificates;

/// <summary>
/// Finds out whether the platform's TLS library can serve a certificate. A file can load without an error and still fail every handshake,
/// for example if OpenSSL's security level forbids its RSA-1024 key or its SHA-1 signature.
/// </summary>
/// <remarks>
/// A server selects its certificate when it responds to the ClientHello (RFC 8446 §2), so the trial needs only that first exchange. Both
/// sides run on the calling thread against a buffer. A side that reaches the buffer's end fails with an <see cref="IOException"/>, whereas
/// a failure of TLS itself is an <see cref="AuthenticationException"/>.
/// </remarks>
internal static class TrialHandshake
{
    /// <summary>Returns why a handshake with the certificate fails, or null if it succeeds.</summary>
    public static string? FindFailure(SslStreamCertificateContext certificate, HandshakeRules rules)
    {
        var clientOptions = new SslClientAuthenticationOptions
        {
            TargetHost = "", EnabledSslProtocols = rules.Protocols, CipherSuitesPolicy = rules.Suites, AllowTlsResume = false,
        };
        var serverOptions = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = certificate, EnabledSslProtocols = rules.Protocols, CipherSuitesPolicy = rules.Suites,
            AllowTlsResume = false,
        };
        using var wire = new MemoryStream();

        // A client that cannot send a ClientHello says nothing about the certificate.
        if (RunUntilEndOfInput(wire, client => client.AuthenticateAsClient(clientOptions)) is not null) return null;
        wire.Position = 0;
        return RunUntilEndOfInput(wire, server => server.AuthenticateAsServer(serverOptions));
    }

    private static string? RunUntilEndOfInput(MemoryStream wire, Action<SslStream> authenticate)
    {
        using var stream = new SslStream(wire, leaveInnerStreamOpen: true);
        try
        {
            authenticate(stream);
            return null;
        }
        catch (IOException)
        {
            return null;
        }
        catch (AuthenticationException failure)
        {
            return failure.GetBaseException().Message.TrimEnd('.');
        }
    }
}
