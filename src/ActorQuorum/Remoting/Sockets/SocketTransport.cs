using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting.Lanes;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// The custom Akka.Remote transport between members, over plain TCP or mutual TLS, with length-prefixed frames. It listens on the peer
/// port, and passes a connection to Akka only after the peer has authenticated and sent its first frame. It also limits the number of
/// connections, so that one host cannot lock out the others. <see cref="PeerDialer"/> opens the outgoing connections, and each connection
/// is a <see cref="SocketAssociation"/>.
/// </summary>
internal sealed class SocketTransport : global::Akka.Remote.Transport.Transport, IDisposable
{
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MinLastSendTimeout = TimeSpan.FromMilliseconds(500);

    private readonly PortTls? _tls;
    private readonly ILoggingAdapter _log;
    private readonly LogThrottle _throttle = new(TimeProvider.System, WarningPeriod);
    private readonly ConcurrentDictionary<SocketAssociation, bool> _open = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly PendingConnections _pending;
    private readonly PeerDialer _dialer;
    private Address? _local;

    public SocketTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        SchemeIdentifier = "tcp";
        Options = new SocketTransportOptions(config);
        MaximumPayloadBytes = Options.MaxFrameBytes;
        _log = Logging.GetLogger(system, typeof(SocketTransport));
        if (PeerTls.ReadSettings(config.GetConfig("tls"), Options.Host) is { } tls) _tls = new(tls, OnReload, TimeProvider.System);
        _dialer = new(this, _tls, _stopping.Token);
        _pending = new PendingConnections(Math.Min(Options.MaxPendingConnections, Descriptors.MaxPeerHandshakes));
        Load = system.Settings.Setup.Get<InboundLoad>() is { HasValue: true } load ? load.Value : new(int.MaxValue, long.MaxValue);
        Lanes = PeerLanes.Enable(system, GetType());
        var pause = system.Settings.Config.GetTimeSpan("akka.remote.transport-failure-detector.acceptable-heartbeat-pause");
        SyntheticHeartbeatPeriod = pause / 8;
        Time = system.Settings.Setup.Get<LinkTimeSetup>() is { HasValue: true } clock ? clock.Value.Time : TimeProvider.System;
        PeerSocketRegistry.Get(system).Observe(_open.Select(entry => entry.Key));
        PeerSocketRegistry.Get(system).Tls = _tls;
    }

    public SocketTransportOptions Options { get; }

    public InboundLoad Load { get; }

    public PeerLanes Lanes { get; }

    /// <summary>How often a connection feeds a synthetic heartbeat to Akka's failure detector while bytes are arriving.</summary>
    public TimeSpan SyntheticHeartbeatPeriod { get; }

    public TimeProvider Time { get; }

    private static FileDescriptorBudget Descriptors => FileDescriptorBudget.Process;

    public override bool IsResponsibleFor(Address remote) => true;

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var socketSetup = System.Settings.Setup.Get<ListeningSocketSetup>();
        var listening = socketSetup.HasValue
            ? socketSetup.Value.Socket
            : await PeerSockets.ListenAsync(Options.Listen, _stopping.Token).ConfigureAwait(false);
        try
        {
            CheckExposure((IPEndPoint)listening.LocalEndPoint!);
        }
        catch (InsecurePeersException)
        {
            listening.Dispose();
            throw;
        }

        var port = Options.Port != 0 ? Options.Port : ((IPEndPoint)listening.LocalEndPoint!).Port;
        _local = CreateAddress(Options.Host, port);
        var listener = new TaskCompletionSource<IAssociationEventListener>(TaskCreationOptions.RunContinuationsAsynchronously);
        _tls?.Start();
        _ = AcceptAsync(listening, listener.Task);
        return (_local, listener);
    }

    /// <summary>
    /// Validates the listen address as <see cref="Listen"/> does, but without opening a socket, so the address may belong to another
    /// machine.
    /// </summary>
    public async Task CheckListenAsync()
    {
        EndPoint address = new DnsEndPoint(Options.Listen.Host, Options.Listen.Port);
        if (_tls is not null || Options.IsInsecure) return;
        try
        {
            var own = await OwnAddress.ResolveAsync(Options.Listen.Host, _stopping.Token).ConfigureAwait(false);
            address = new IPEndPoint(own, Options.Listen.Port);
        }
        catch (SocketException)
        {
            // The name belongs to another machine, so treat it as non-loopback.
        }

        CheckExposure(address);
    }

    public override Task<AssociationHandle> Associate(Address remoteAddress) =>
        Task.Run(() => _dialer.AssociateAsync(remoteAddress)); // Akka calls this on the event loop, where a handshake would take too long.

    public override async Task<bool> Shutdown()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        _tls?.Dispose();
        var open = _open.Keys;
        foreach (var association in open) association.CloseAfterSending();
        var flushTimeout = System.Settings.Config.GetTimeSpan("akka.remote.flush-wait-on-shutdown");
        await Task.WhenAll(open.Select(association => association.Closed))
            .WaitAsync(flushTimeout > MinLastSendTimeout ? flushTimeout : MinLastSendTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var association in open) association.Close(DisassociateInfo.Shutdown);
        return true;
    }

    public void Dispose()
    {
        _tls?.Dispose();
        _stopping.Dispose();
    }

    /// <summary>Logs a warning, at most once per kind and host within the given number of warning periods.</summary>
    public void Warn(string kind, Address peer, string text, int periods = 1)
    {
        // Ignore the port, because the peer uses a new one for each connection.
        if (_throttle.Allows($"{kind} {peer.Host}", periods)) _log.Warning(text);
    }

    public SocketAssociation Open(Stream stream, FrameBuffer received, Address remote, ChainLink[] chain, IPAddress? resolved = null)
    {
        var association = new SocketAssociation(this, stream, received, _local!, remote) { Resolved = resolved };
        _open.TryAdd(association, true);
        Descriptors.AddConnection();
        if (_tls?.Watch(chain, reason => association.Fail("revoked", reason)) is { } watch)
            _ = association.Closed.ContinueWith(_ => watch.Dispose(), TaskScheduler.Default);
        association.Start();
        if (_stopping.IsCancellationRequested) association.Close(DisassociateInfo.Shutdown);
        return association;
    }

    public void OnClosed(SocketAssociation association)
    {
        if (_open.TryRemove(association, out _)) Descriptors.RemoveConnection();
    }

    private void OnReload(Exception? problem)
    {
        if (problem is null) return;
        _log.Warning(
            "The certificates for peers have changed, but cannot be used. The previous certificates remain in use: {0}",
            problem.Message);
    }

    /// <summary>
    /// Refuses to listen on a non-loopback address without TLS, because anyone could then impersonate a member. The <c>insecure</c>
    /// setting turns the error into a warning.
    /// </summary>
    private void CheckExposure(EndPoint endPoint)
    {
        if (_tls is not null || (endPoint is IPEndPoint own && IPAddress.IsLoopback(own.Address))) return;
        var address = endPoint is DnsEndPoint name ? $"{name.Host}:{name.Port}" : $"{endPoint}";
        if (!Options.IsInsecure)
        {
            throw new InsecurePeersException(
                $"Peers need TLS at {address}, because anyone who can reach it could act as a member. Set akka.remote.socket.tls "
                + "(docs/operate/tls.md), or actorquorum.peers.insecure = true if only members can reach this port.");
        }

        _log.Warning("Peers do not use TLS: anyone who can reach {0} can join, or act as a member. Protect this port.", address);
    }

    private async Task AcceptAsync(Socket listening, Task<IAssociationEventListener> whenReady)
    {
        using var ownedSocket = listening;
        try
        {
            var listener = await whenReady.WaitAsync(_stopping.Token).ConfigureAwait(false);
            while (true)
            {
                try
                {
                    var accepted = await listening.AcceptAsync(_stopping.Token).ConfigureAwait(false);
                    await PollingThread.LeaveAsync();
                    _ = HandshakeAsync(accepted, listener);
                }
                catch (SocketException cause)
                {
                    // The process has no free file descriptors, or the other side has already disconnected.
                    _log.Warning("Cannot accept a connection from a peer ({0}); retrying.", cause.Message);
                    await Task.Delay(100, _stopping.Token).ConfigureAwait(false);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The actor system is shutting down.
        }
    }

    /// <summary>Passes a connection to Akka only after the peer has authenticated and sent its first frame.</summary>
    private async Task HandshakeAsync(Socket socket, IAssociationEventListener listener)
    {
        var network = new HandshakeStream(socket);
        Stream stream = network;
        var received = default(FrameBuffer);
        var caller = (socket.RemoteEndPoint as IPEndPoint) ?? new IPEndPoint(IPAddress.None, 0);
        if (caller.Address.IsIPv4MappedToIPv6) caller = new(caller.Address.MapToIPv4(), caller.Port);
        var remote = CreateAddress(caller.Address.ToString(), caller.Port);
        using var handshake = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        handshake.CancelAfter(Options.HandshakeTimeout);
        var pending = _pending.Add(caller.Address, handshake);
        var validation = new CertificateVerdict(Rejection: null);
        try
        {
            if (!TryAdmitConnection(remote)) throw new IOException($"{_open.Count} connections are already open");
            PeerSockets.Tune(socket, Options.StallTimeout);
            if (_tls is not null)
            {
                var sslStream = new SslStream(stream);
                stream = sslStream;
                var tls = PeerTls.CreateServerOptions(await _tls.RefreshAsync().ConfigureAwait(false), result => validation = result);
                await sslStream.AuthenticateAsServerAsync(tls, handshake.Token).ConfigureAwait(false);
            }

            received = new FrameBuffer(stream);
            while (!received.HasFirstFrame())
            {
                if (await received.FillAsync(handshake.Token).ConfigureAwait(false)) continue;
                throw new IOException("it disconnected before sending a message");
            }

            if (PeerProbe.IsRequest(received.FirstFrame.Span))
            {
                await PeerAdmission.Get(System).AnnounceAsync(stream, handshake.Token).ConfigureAwait(false);
                await stream.DisposeAsync().ConfigureAwait(false);
                received.Dispose();
                return;
            }

            var certificate = stream is SslStream secured ? (X509Certificate2)secured.RemoteCertificate! : null;
            if (certificate is not null)
            {
                var (admission, host) = (PeerAdmission.Get(System), RemoteFrame.ReadAdvertisedHost(received.FirstFrame));
                var rejection = await admission.CheckAsync(
                    certificate, host, _tls!.Loaded.Certificate.TargetCertificate, Options.Host, handshake.Token).ConfigureAwait(false);
                validation = validation with { Rejection = rejection };
                if (rejection == PeerAdmission.UnknownHost) await admission.AnnounceAsync(stream, handshake.Token).ConfigureAwait(false);
                if (rejection is not null) throw new IOException(rejection);
            }

            network.IsEstablished = true;
            var association = Open(stream, received, remote, validation.Chain);
            association.IsInbound = true;
            listener.Notify(new InboundAssociation(association));
            if (certificate is not null) _ = PeerAdmission.Get(System).SuperviseAsync(association, certificate, Options.Host);
            _dialer.ResetBackoff();
        }
        catch (Exception cause)
        {
            // Bad input from an unknown peer must affect only its own connection.
            await stream.DisposeAsync().ConfigureAwait(false);
            received?.Dispose();
            if (_stopping.IsCancellationRequested) return;
            var certificateRejection = validation.Rejection;
            var reason = certificateRejection
                ?? (cause is OperationCanceledException ? "it did not identify itself in time" : cause.Message);
            var periods = certificateRejection is null ? 1 : LogThrottle.ForeignPeriods;
            var kind = certificateRejection is null ? cause.GetType().Name : "certificate";
            Warn(kind, remote, $"Closed a connection from {caller}: {reason.TrimEnd('.')}.", periods);
        }
        finally
        {
            _pending.Remove(pending);
        }
    }

    /// <summary>
    /// Returns whether another connection is allowed. At the limit, closes a connection of the host that has the most, so that a
    /// single host cannot lock out the others.
    /// </summary>
    private bool TryAdmitConnection(Address remote)
    {
        var hasDescriptor = _open.Count < FileDescriptorBudget.MinPeers || Descriptors.AvailableForPeers > 0;
        if (_open.Count < Options.MaxConnections && hasDescriptor) return true;
        var busiest = _open.Keys.GroupBy(association => association.RemoteAddress.Host).MaxBy(host => host.Count());
        if (busiest is null || busiest.Key == remote.Host) return false;
        busiest.First().Close(DisassociateInfo.Unknown);
        return true;
    }

    // Uses UriHost, because Akka formats and parses addresses as URIs.
    private Address CreateAddress(string host, int port) => new(SchemeIdentifier, System.Name, new HostAndPort(host, port).UriHost, port);
}
