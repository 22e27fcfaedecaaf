using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;

namespace ActorQuorum.Client.Transport;

/// <summary>
/// Opens the TCP and TLS connections to one endpoint. If the host name resolves to several addresses, each new connection starts with the
/// next one, so that reconnecting can reach a different node.
/// </summary>
internal sealed class Dialer(Uri url, TlsClient? tls, TlsSettingNames names)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    // A node that has completed a TLS handshake is responsive, but may need time to validate the client's certificate.
    private static readonly TimeSpan s_tlsConfirmTimeout = TimeSpan.FromSeconds(10);

    public Uri Url => url;

    public TlsClient? Tls => tls;

    public Func<string, CancellationToken, Task<IPAddress[]>> ResolveAsync { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>The probable reason why the server has closed a new connection, for error messages.</summary>
    public string RejectionHint => tls switch
    {
        null => $"it does not accept plaintext connections. If it needs TLS, use https:// or specify {names.Authority}",
        { HasCertificate: true } => $"it closed the connection. It may have rejected {names.Certificate}: see the node's log",
        { WithholdingReason: { } reason } => $"it closed the connection. {reason}",
        _ => $"it closed the connection. If it requires a client certificate, specify {names.Certificate} and {names.Key}",
    };

    /// <summary>Returns the addresses in the order in which connection number <paramref name="number"/> tries them.</summary>
    public static IPAddress[] Rotate(IPAddress[] addresses, uint number)
    {
        var first = (int)(number % Math.Max(1, addresses.Length));
        return [.. addresses[first..], .. addresses[..first]];
    }

    /// <summary>Connects with its own timeout, so that a host that drops packets does not use up the time for all endpoints.</summary>
    /// <exception cref="NotConnectedException">There is no connection.</exception>
    public async ValueTask<Stream> ConnectAsync(uint number, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(Timeout);
            var addresses = IPAddress.TryParse(url.IdnHost, out var literal)
                ? [literal]
                : await ResolveAsync(url.IdnHost, timeout.Token).ConfigureAwait(false);
            await socket.ConnectAsync(Rotate(addresses, number), url.Port, timeout.Token).ConfigureAwait(false);
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            return tls is null ? stream : await tls.HandshakeAsync(stream, url.IdnHost, timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            socket.Dispose();
            throw new NotConnectedException(
                e is OperationCanceledException ? $"no connection in {Timeout.TotalSeconds:0.#} s" : e.Message.TrimEnd('.'), e,
                isTlsError: e.InnerException is AuthenticationException);
        }
    }

    /// <inheritdoc cref="ConfirmedStream"/>
    public Stream Confirm(Stream connection, Action<int> onRead) => new ConfirmedStream(
        connection, tls is null ? Timeout : s_tlsConfirmTimeout, onRead,
        cause =>
            new NotConnectedException(tls is null ? $"it has just stopped, or {RejectionHint}" : RejectionHint, cause, isTlsError: true));
}
