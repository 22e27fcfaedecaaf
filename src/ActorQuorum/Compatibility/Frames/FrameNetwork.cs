using System.Collections.Concurrent;
using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Hosting;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Transport;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Remote.Transport;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Compatibility.Frames;

/// <summary>
/// Emulates the connections that Akka.Remote needs on top of the obsolete <see cref="IFrameTransport"/>, an application-supplied transport
/// of single frames that may be lost, duplicated or delayed. <see cref="FrameAkkaTransport"/> delegates to this class.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>The connecting node repeats an <c>Open</c> frame with its connection ID, until the peer replies <c>Accept</c> with its own
/// ID.</item>
/// <item><c>Data</c> frames carry both IDs and a sequence number (see <see cref="FrameConnection"/>).</item>
/// <item>A <c>Close</c> frame ends the connection. It is also the reply to a frame for an unknown connection.</item>
/// </list>
/// </remarks>
internal sealed class FrameNetwork(
    Func<FrameTransportContext, IFrameTransport> createTransport, NodeOptions options, ILoggerFactory loggers, TimeProvider time,
    ClusterIdentity identity, ulong clusterId)
    : Setup, IFrameReceiver, IAsyncDisposable
{
    public const string Scheme = "frames";

    private const int OpenAttempts = 10;
    private static readonly TimeSpan s_openInterval = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<ulong, FrameConnection> _connections = new();
    private readonly TaskCompletionSource<IAssociationEventListener> _listener = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ILogger _logger = loggers.CreateLogger("ActorQuorum.Transport");
    private readonly LogThrottle _throttle = new(time, TimeSpan.FromSeconds(10));
    private readonly Address _address = ToAddress(identity.Self.PeerAddress);
    private readonly Lock _acceptGate = new();

    // Listen sets the load, and StartAsync sets the other two. Both run before the first frame is sent or received.
    private InboundLoad _load = null!;
    private IFrameTransport? _transport;
    private FrameMembers _members = null!;

    public int PayloadLimitBytes { get; } = options.Limits.FrameSizeBytes + AkkaSettings.EnvelopeBytes;

    public (Address, TaskCompletionSource<IAssociationEventListener>) Listen(InboundLoad load)
    {
        _load = load;
        return (_address, _listener);
    }

    /// <summary>Creates and starts the application's transport.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var self = identity.Self;
        _transport = createTransport(
            new(clusterId, self.Id, self.PeerAddress, FrameHeader.SizeBytes + PayloadLimitBytes));
        _members = new(_transport, time);
        foreach (var member in identity.Members) AddMember(member.Id, member.PeerAddress);
        await _transport.StartAsync(this, cancellationToken).ConfigureAwait(false);
        _started.SetResult();
    }

    public void AddMember(MemberId member, string address)
    {
        if (member != identity.Self.Id && MembersReader.IsHostAndPort(address)) _members.Add(member, address);
    }

    public void RemoveMember(MemberId member) => _ = _members.RemoveAsync(member);

    public async Task<AssociationHandle> ConnectAsync(Address remote)
    {
        await _started.Task.ConfigureAwait(false);
        var peer = _members.Find(address => ToAddress(address) is var known && (known.Host, known.Port) == (remote.Host, remote.Port));
        if (peer.IsNone) throw new InvalidAssociationException("no member has this address");
        var connection = Add(peer, remote);
        var ownAddress = Encoding.UTF8.GetBytes(identity.Self.PeerAddress);
        for (var attempt = 0; attempt < OpenAttempts && connection.Send(FrameKind.Open, ownAddress); attempt++)
        {
            await Task.WhenAny(connection.Opened.Task, Task.Delay(s_openInterval, time)).ConfigureAwait(false);
            if (connection.Opened.Task.IsCompleted) return connection;
        }

        connection.Close();
        throw new InvalidAssociationException("it did not respond over the application's transport");
    }

    /// <returns>False if the frame definitely was not sent.</returns>
    public bool Send(FrameKind kind, MemberId to, ulong source, ulong target, ulong number, ReadOnlySpan<byte> payload)
    {
        if (_stopped.Task.IsCompleted) return false;
        var frame = new FrameHeader(kind, clusterId, identity.Self.Id, to, source, target, number).CreateFrame(payload);
        try
        {
            return _transport!.Send(to, FrameLane.Main, frame);
        }
#pragma warning disable CA1031 // A defect in the program's transport must not stop the node.
        catch (Exception defect)
#pragma warning restore CA1031
        {
            if (_throttle.Allows("send")) _logger.LogError(defect, "IFrameTransport.Send threw an exception. The frame counts as lost.");
            return true;
        }
    }

    /// <returns>Whether the connection was still open.</returns>
    public bool Remove(FrameConnection connection) => _connections.TryRemove(connection.Id, out _);

    public async ValueTask ReceiveAsync(ReadOnlyMemory<byte> frame, CancellationToken cancellationToken = default)
    {
        if (_stopped.Task.IsCompleted) return;
        Dispatch(frame.Span);
        if (_load.IsFull)
            await Task.WhenAny(_load.WaitForCapacityAsync(), _stopped.Task).WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Closes the connections to a member that the application's transport reports as lost.</summary>
    public void Lost(Core.Raft.MemberId member)
    {
        foreach (var connection in _connections.Values)
            if (connection.Peer == member) connection.Close();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections.Values) connection.Close();
        _started.TrySetCanceled();
        if (!_stopped.TrySetResult() || _transport is null) return;
        _members.Stop();
        await _transport.DisposeAsync().ConfigureAwait(false);
    }

    private static Address ToAddress(string address)
    {
        var parsed = HostAndPort.Parse(address);
        return new(Scheme, NodeSystem.Name, parsed.UriHost, parsed.Port);
    }

    private void Dispatch(ReadOnlySpan<byte> frame)
    {
        if (FrameHeader.Read(frame) is not { } header || frame.Length - FrameHeader.SizeBytes > PayloadLimitBytes)
            LogDroppedFrame("it is malformed or too large, or comes from an older release");
        else if (header.ClusterId != clusterId)
            LogDroppedFrame("it comes from another cluster");
        else if (header.To != identity.Self.Id || header.From == identity.Self.Id)
            LogDroppedFrame("it is meant for another member");
        else if (header.Kind == FrameKind.Open)
            Accept(header, frame[FrameHeader.SizeBytes..]);
        else if (_connections.TryGetValue(header.Target, out var connection) && connection.Peer == header.From)
            Deliver(connection, header, frame[FrameHeader.SizeBytes..]);
        else if (header.Kind != FrameKind.Close) // The sender has not noticed that this node restarted or closed the connection.
            Send(FrameKind.Close, header.From, header.Target, header.Source, number: 0, []);
    }

    private static void Deliver(FrameConnection connection, FrameHeader header, ReadOnlySpan<byte> payload)
    {
        if (header.Kind == FrameKind.Accept) connection.Opened.TrySetResult(header.Source);
        if (header.Source != connection.RemoteId) return;
        if (header.Kind == FrameKind.Data) connection.Receive(header.Number, payload);
        if (header.Kind == FrameKind.Close) connection.Close();
    }

    /// <summary>Accepts an <c>Open</c> frame. A retried <c>Open</c> finds the existing connection, and only repeats the reply.</summary>
    private void Accept(FrameHeader header, ReadOnlySpan<byte> payload)
    {
        // The sender retries its request, so it can be ignored while the node starts.
        if (!_listener.Task.IsCompletedSuccessfully || !_started.Task.IsCompletedSuccessfully) return;
        var address = payload.Length <= MemberContact.MaxTextBytes ? Encoding.UTF8.GetString(payload) : "";
        if (!MembersReader.IsHostAndPort(address))
        {
            LogDroppedFrame("its sender's address is invalid");
            return;
        }

        _members.AddSender(header.From, address);
        FrameConnection? connection;
        lock (_acceptGate)
        {
            connection = _connections.Values.FirstOrDefault(open => open.Peer == header.From && open.RemoteId == header.Source);
            if (connection is null)
            {
                connection = Add(header.From, ToAddress(address));
                connection.Opened.SetResult(header.Source);
                _listener.Task.Result.Notify(new InboundAssociation(connection));
            }
        }

        // Reply only when Akka.Remote is reading, because the first data frame would otherwise be lost.
        _ = connection.ReadHandlerSource.Task.ContinueWith(_ => connection.Send(FrameKind.Accept), TaskScheduler.Default);
    }

    private FrameConnection Add(MemberId peer, Address remote)
    {
        var connection = new FrameConnection(this, peer, _address, remote);
        return _connections[connection.Id] = connection;
    }

    private void LogDroppedFrame(string reason)
    {
        if (_throttle.Allows(reason)) _logger.LogWarning("A frame was dropped, because {Reason}.", reason);
    }
}
