using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace ActorQuorum.Remoting;

/// <summary>An Akka.Remote transport that connects nodes within one process, without ports. Each node has its own instance.</summary>
#pragma warning disable CA1852 // A test derives from it.
internal class InMemoryTransport : Akka.Remote.Transport.Transport
{
    private static readonly ConcurrentDictionary<Address, IAssociationEventListener> s_listeners = new();
    private Address? _address;
    private Task<IAssociationEventListener>? _listener;

    public InMemoryTransport(ActorSystem system, Config config) =>
        (System, Config, SchemeIdentifier, MaximumPayloadBytes) = (system, config, config.GetString("network"), int.MaxValue);

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        // ActorQuorum writes the member's peer address to this section.
        var peer = System.Settings.Config.GetConfig("akka.remote.socket");
        var address = _address = new Address(SchemeIdentifier, System.Name, peer.GetString("hostname"), peer.GetInt("port"));
        var listener = new TaskCompletionSource<IAssociationEventListener>();
        _listener = listener.Task;

        // Registers the listener synchronously, because a shutdown may follow immediately.
        _ = _listener.ContinueWith(
            task => s_listeners[address] = task.Result,
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return Task.FromResult((address, listener));
    }

    public override Task<AssociationHandle> Associate(Address remoteAddress)
    {
        if (!s_listeners.TryGetValue(remoteAddress, out var listener))
            return Task.FromException<AssociationHandle>(new InvalidAssociationException($"no node is listening at {remoteAddress}"));
        var (here, there) = (new Connection(_address!, remoteAddress), new Connection(remoteAddress, _address!));
        (here.OtherEnd, there.OtherEnd) = (there, here);
        listener.Notify(new InboundAssociation(there));
        return Task.FromResult<AssociationHandle>(here);
    }

    public override Task<bool> Shutdown() =>
        Task.FromResult(_listener is { IsCompletedSuccessfully: true, Result: var own } && s_listeners.TryRemove(new(_address!, own)));

    public override bool IsResponsibleFor(Address remote) => true;

    private sealed class Connection(Address local, Address remote) : AssociationHandle(local, remote)
    {
        public Connection? OtherEnd { get; set; }

        // Returns false until the other end has a reader. Akka.Remote tries again.
        public override bool Write(ByteString payload) => OtherEnd!.Notify(new InboundPayload(payload));

        [Obsolete("Akka.Remote marks this method as obsolete, but still calls it.")]
        public override void Disassociate() => OtherEnd!.Notify(new Disassociated(DisassociateInfo.Unknown));

        // Use reference equality, because two connections can have the same addresses.
        public override bool Equals(object? obj) => ReferenceEquals(this, obj);

        public override int GetHashCode() => RuntimeHelpers.GetHashCode(this);

        private bool Notify(IHandleEvent handleEvent)
        {
            if (!ReadHandlerSource.Task.IsCompletedSuccessfully) return false;
            ReadHandlerSource.Task.Result.Notify(handleEvent);
            return true;
        }
    }
}
