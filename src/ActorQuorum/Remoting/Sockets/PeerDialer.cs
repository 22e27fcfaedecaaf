using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Platform.Threads;
using Akka.Actor;
using Akka.Remote.Transport;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// Opens the outgoing connections of a <see cref="SocketTransport"/>. An attempt waits for its backoff, and then has one timeout in which
/// to resolve the host name, connect and complete the TLS handshake. An open connection is closed when its host name starts resolving to
/// another address.
/// </summary>
internal sealed class PeerDialer(SocketTransport transport, PortTls? portTls, CancellationToken stopping)
{
    private readonly DialBackoff _backoff = new(TimeProvider.System);
    private readonly PeerHostResolver _resolver = new(address => address.ResolveAsync(CancellationToken.None));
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
        var resolved = await _resolver.ResolveAsync(at, timeout.Token).ConfigureAwait(false);
        var attempt = Interlocked.Increment(ref _dials) & int.MaxValue;
        var socket = await PeerSockets.DialAsync(at, resolved, attempt, options.StallTimeout, timeout.Token).ConfigureAwait(false);
        var connectedAddress = at.HasName ? (socket.RemoteEndPoint as IPEndPoint)?.Address : null;
        await PollingThread.LeaveAsync();
        var network = new HandshakeStream(socket);
        Stream stream = network;
        var verdict = new CertificateVerdict(Rejection: null);
        try
        {
            if (portTls is not null)
            {
                var sslStream = new SslStream(stream);
                stream = sslStream;
                var loaded = await portTls.RefreshAsync().ConfigureAwait(false);
                var tls = PeerTls.CreateClientOptions(loaded, at.Host, result => verdict = result);
                await sslStream.AuthenticateAsClientAsync(tls, timeout.Token).ConfigureAwait(false);
            }

            network.IsEstablished = true;
            var association = transport.Open(stream, new FrameBuffer(stream), remote, verdict.Chain, connectedAddress);
            if (connectedAddress is not null) _ = CloseOnAddressChangeAsync(association, at, connectedAddress);
            return association;
        }
        catch (Exception cause)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            var problem = $"the TLS handshake failed ({verdict.Rejection ?? cause.Message.TrimEnd('.')}).";
            var where = connectedAddress is null ? $"{at}" : $"{at} ({connectedAddress})";
            if (cause is AuthenticationException)
                transport.Warn($"dial {at}", remote, $"Cannot connect to {where}: {problem}", LogThrottle.ForeignPeriods);
            throw new InvalidAssociationException(problem, cause);
        }
    }

    private async Task CloseOnAddressChangeAsync(SocketAssociation association, HostAndPort at, IPAddress connectedAddress)
    {
        var interval = transport.Options.NameCheckInterval;
        if (await _resolver.WaitForMoveAsync(at, connectedAddress, interval, association.Closed).ConfigureAwait(false) is not { } current)
            return;
        transport.Warn(
            "moved", association.RemoteAddress,
            $"{at.Host} now resolves to {string.Join(", ", current.AsEnumerable())} instead of {connectedAddress}. Connecting again.");
        association.Close(DisassociateInfo.Unknown);
    }
}

/// <summary>
/// Exponential backoff for connection attempts. Akka would retry immediately, and each attempt creates several actors and
/// exceptions.
/// </summary>
internal sealed class DialBackoff(TimeProvider time)
{
    /// <summary>This delay plus the connection timeout must be shorter than Akka's handshake timeout.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan s_firstDelay = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly Dictionary<Address, (TimeSpan Delay, long FailedAt)> _failures = [];
    private TaskCompletionSource _reset = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Waits until the next attempt is due, or until <see cref="Reset"/> is called.</summary>
    public async Task WaitAsync(Address address, CancellationToken cancellationToken)
    {
        Task reset;
        TimeSpan remaining;
        lock (_gate)
        {
            if (!_failures.TryGetValue(address, out var last)) return;
            remaining = last.Delay - time.GetElapsedTime(last.FailedAt);
            reset = _reset.Task;
        }

        if (remaining <= TimeSpan.Zero) return;
        await reset.WaitAsync(remaining, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void OnFailed(Address address)
    {
        lock (_gate)
        {
            var delay = _failures.TryGetValue(address, out var last) ? last.Delay * 2 : s_firstDelay;
            _failures[address] = (delay < MaxDelay ? delay : MaxDelay, time.GetTimestamp());
        }
    }

    public void OnConnected(Address address)
    {
        lock (_gate) _failures.Remove(address);
    }

    /// <summary>Cancels all delays. Called for each inbound connection, which may mean that an unreachable member is back.</summary>
    public void Reset()
    {
        lock (_gate)
        {
            if (_failures.Count == 0) return;
            _failures.Clear();
            _reset.SetResult();
            _reset = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }
}

/// <summary>
/// Resolves the host names of other members. A result is used for only one connection attempt, because addresses can change.
/// </summary>
internal sealed class PeerHostResolver(Func<HostAndPort, Task<IPAddress[]>> resolve)
{
    private const int MaxLookups = 1024;

    /// <summary>
    /// How many consecutive lookups must lack the connected address. A name server may return only some of a name's addresses, so one is
    /// not enough.
    /// </summary>
    private const int MissesOfMovedName = 2;

    private readonly ConcurrentDictionary<HostAndPort, Task<IPAddress[]>> _lookups = new();

    /// <summary>
    /// Resolves a name. A lookup that outlasts its connection attempt is reused by the next one, because a slow name server would otherwise
    /// fail them all.
    /// </summary>
    /// <exception cref="SocketException">The name does not resolve, or the token was cancelled first.</exception>
    public async Task<IPAddress[]> ResolveAsync(HostAndPort address, CancellationToken cancellationToken)
    {
        if (_lookups.Count >= MaxLookups) _lookups.Clear();
        var lookup = _lookups.GetOrAdd(address, resolve);
        await ((Task)lookup).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!lookup.IsCompleted) throw new SocketException((int)SocketError.TryAgain, "the name server has not responded yet");
        _lookups.TryRemove(address, out _);
        return await lookup.ConfigureAwait(false);
    }

    /// <summary>
    /// Waits until a name no longer resolves to the address that a connection uses. Such a connection may never fail by itself: when pods
    /// restart together, a stale name can lead to another member, which accepts the connection and rejects the messages.
    /// </summary>
    /// <returns>The new addresses, or null if the connection was closed first.</returns>
    public async Task<IPAddress[]?> WaitForMoveAsync(HostAndPort address, IPAddress connected, TimeSpan interval, Task closed)
    {
        for (var misses = 0; ;)
        {
            await closed.WaitAsync(interval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (closed.IsCompleted) return null;
            try
            {
                var current = await resolve(address).ConfigureAwait(false);
                misses = current.Contains(connected) ? 0 : misses + 1;
                if (misses >= MissesOfMovedName) return current;
            }
            catch (SocketException)
            {
                // A failure of the name server must not break a working connection.
            }
        }
    }
}
