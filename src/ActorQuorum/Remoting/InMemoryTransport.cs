using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Lanes;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace ActorQuorum.Remoting;

/// <summary>
/// An Akka.Remote transport that connects nodes within one process without opening ports, for <see cref="LocalCluster"/> and tests. Each
/// node has its own instance. Like the socket transport, it supports <i>lanes</i> (<see cref="PeerLanes"/>), a fast path that bypasses
/// Akka.Remote's endpoint actors.
/// </summary>
#pragma warning disable CA1852 // A test derives from it.
internal class InMemoryTransport : Akka.Remote.Transport.Transport
{
    private static readonly ConcurrentDictionary<Address, InMemoryTransport> s_listening = new();
    private readonly PeerLanes _lanes;
    private Address? _address;
    private Task<IAssociationEventListener>? _listener;

    public InMemoryTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        SchemeIdentifier = config.GetString("network");
        MaximumPayloadBytes = int.MaxValue;
        _lanes = PeerLanes.Enable(system, GetType());
    }

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        // ActorQuorum writes the member's peer address to this section.
        var peer = System.Settings.Config.GetConfig("akka.remote.socket");
        var address = _address = new Address(SchemeIdentifier, System.Name, peer.GetString("hostname"), peer.GetInt("port"));
        var listener = new TaskCompletionSource<IAssociationEventListener>();
        _listener = listener.Task;

        // Registers the listener synchronously, because a shutdown may follow immediately.
        _ = _listener.ContinueWith(
            _ => s_listening[address] = this,
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return Task.FromResult((address, listener));
    }

    public override Task<AssociationHandle> Associate(Address remoteAddress)
    {
        if (!s_listening.TryGetValue(remoteAddress, out var remote))
            return Task.FromException<AssociationHandle>(new InvalidAssociationException($"no node is listening at {remoteAddress}"));
        var (localEnd, remoteEnd) = (new Connection(this, remoteAddress), new Connection(remote, _address!));
        (localEnd.OtherEnd, remoteEnd.OtherEnd) = (remoteEnd, localEnd);
        remote._listener!.Result.Notify(new InboundAssociation(remoteEnd));
        return Task.FromResult<AssociationHandle>(localEnd);
    }

    public override Task<bool> Shutdown() => Task.FromResult(_address is not null && s_listening.TryRemove(new(_address, this)));

    public override bool IsResponsibleFor(Address remote) => true;

    /// <summary>Called for each frame that this node sends.</summary>
    protected virtual void OnSent(int sizeBytes)
    {
    }

    private sealed class Connection(InMemoryTransport transport, Address remote)
        : AssociationHandle(transport._address, remote), ILaneConnection
    {
        private volatile bool _isClosed;

        public Connection? OtherEnd { get; set; }

        // Returns false until the other end has a reader. Akka.Remote tries again.
        public override bool Write(ByteString payload)
        {
            if (!Send(payload.Memory)) return false;

            // Show the frame to the lane, which learns from it that this connection can be written to directly.
            if (transport._lanes.AreEnabled) OutboundLane.OnWritten(this, payload.Memory);
            return true;
        }

        public bool TryWrite(in RemoteFrame frame)
        {
            if (_isClosed) return false;
            var buffer = BufferPool.Rent(frame.SizeBytes);
            frame.WriteTo(buffer.AsSpan(0, frame.SizeBytes));
            var wasSent = Send(buffer.AsMemory(0, frame.SizeBytes));
            BufferPool.Return(buffer);
            return wasSent;
        }

        [Obsolete("Akka.Remote marks this method as obsolete, but still calls it.")]
        public override void Disassociate()
        {
            _isClosed = true;
            OtherEnd!._isClosed = true;
            OtherEnd.Notify(new Disassociated(DisassociateInfo.Unknown));
        }

        // Use reference equality, because two connections can have the same addresses.
        public override bool Equals(object? obj) => ReferenceEquals(this, obj);

        public override int GetHashCode() => RuntimeHelpers.GetHashCode(this);

        private bool Send(ReadOnlyMemory<byte> frame)
        {
            transport.OnSent(frame.Length);
            return OtherEnd!.Receive(frame);
        }

        private bool Receive(ReadOnlyMemory<byte> frame) =>
            (!_isClosed && transport._lanes.TryDeliver(frame)) || Notify(new InboundPayload(ByteString.CopyFrom(frame.Span)));

        private bool Notify(IHandleEvent handleEvent)
        {
            if (!ReadHandlerSource.Task.IsCompletedSuccessfully) return false;
            ReadHandlerSource.Task.Result.Notify(handleEvent);
            return true;
        }
    }
}
