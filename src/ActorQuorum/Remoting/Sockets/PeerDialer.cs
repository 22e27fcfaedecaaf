using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using Akka.Actor;
using Akka.Remote.Transport;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>Opens the outgoing connections of a transport.</summary>
internal sealed class PeerDialer(SocketTransport transport, ReloadedFiles<TlsIdentity>? identity, CancellationToken stopping)
{
    private readonly DialBackoff _backoff = new(TimeProvider.System);
    private readonly PeerNames _names = new(address => address.ResolveAsync(CancellationToken.None));
    private int _dials;

    /// <inheritdoc cref="DialBackoff.Reset"/>
    public void ResetBackoff() => _backoff.Reset();

    public async Task<AssociationHandle> AssociateAsync(Address remote)
    {
        await _backoff.WaitAsync(remote, stopping).ConfigureAwait(false);
        try
        {
            var association = await DialAsync(remote).ConfigureAwait(false);
            _backoff.OnConnected(remote);
            return association;
        }
        catch
        {
            _backoff.OnFailed(remote);
            throw;
        }
    }

    private async Task<AssociationHandle> DialAsync(Address remote)
    {
        var options = transport.Options;
        var at = new HostAndPort(remote.Host.Trim('[', ']'), remote.Port ?? 0);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        timeout.CancelAfter(options.ConnectTimeout);
        var resolved = await _names.ResolveAsync(at, timeout.Token).ConfigureAwait(false);
        var attempt = Interlocked.Increment(ref _dials) & int.MaxValue;
        var socket = await PeerSockets.DialAsync(at, resolved, attempt, options.StallTimeout, timeout.Token).ConfigureAwait(false);
        var reached = at.HasName ? (socket.RemoteEndPoint as IPEndPoint)?.Address : null;
        Stream stream = new NetworkStream(socket, ownsSocket: true);
        string? refusal = null;
        try
        {
            if (identity is not null)
            {
                var sslStream = new SslStream(stream);
                stream = sslStream;
                var tls = identity.Current.CreateClientOptions(at.Host, reason => refusal = reason);
                await sslStream.AuthenticateAsClientAsync(tls, timeout.Token).ConfigureAwait(false);
            }

            var association = transport.Open(stream, new FrameBuffer(stream), remote, reached);
            if (reached is not null) _ = FollowNameAsync(association, at, reached);
            return association;
        }
        catch (Exception cause)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            var problem = $"the TLS handshake failed ({refusal ?? cause.Message.TrimEnd('.')}).";
            var where = reached is null ? $"{at}" : $"{at} ({reached})";
            if (cause is AuthenticationException)
                transport.Warn($"dial {at}", remote, $"Cannot connect to {where}: {problem}", LogThrottle.ForeignPeriods);
            throw new InvalidAssociationException(problem, cause);
        }
    }

    private async Task FollowNameAsync(SocketAssociation association, HostAndPort at, IPAddress reached)
    {
        var interval = transport.Options.NameCheckInterval;
        if (await _names.WaitForMoveAsync(at, reached, interval, association.Closed).ConfigureAwait(false) is not { } current) return;
        transport.Warn(
            "moved", association.RemoteAddress,
            $"{at.Host} now resolves to {string.Join(", ", current.AsEnumerable())} instead of {reached}. Connecting again.");
        association.Close(DisassociateInfo.Unknown);
    }
}
