using System.Collections.Concurrent;
using ActorQuorum.Configuration;
using ActorQuorum.Remoting;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace ActorQuorum.Tests.Support;

/// <summary>A network within this process that can break connections and delay the start of a node.</summary>
internal sealed class TestNetwork
{
    private static readonly ConcurrentDictionary<string, TestNetwork> s_networks = new();
    private readonly string _name = $"memory{Guid.NewGuid():n}";
    private readonly ConcurrentDictionary<(string From, string To), bool> _cuts = new();
    private readonly ConcurrentBag<Connection> _connections = [];

    public TestNetwork() => s_networks[_name] = this;

    /// <summary>The <c>akka { }</c> section of a node in this network.</summary>
    public Config Settings => LocalNodes.NetworkSettings(_name, typeof(TestTransport));

    /// <summary>A callback that runs before a node starts listening.</summary>
    public Func<Task> BeforeListen { get; set; } = () => Task.CompletedTask;

    /// <summary>Breaks the connection from one node to another. The opposite direction keeps working.</summary>
    public void Cut(QuorumNode from, QuorumNode to)
    {
        var route = (from.Status.Self.PeerAddress, to.Status.Self.PeerAddress);
        _cuts[route] = true;
        foreach (var connection in _connections)
            if (connection.Route == route)
                connection.Break();
    }

    public void Heal(QuorumNode from, QuorumNode to) => _cuts.TryRemove((from.Status.Self.PeerAddress, to.Status.Self.PeerAddress), out _);

    private static string FormatAddress(Address address) => $"{address.Host}:{address.Port}";

    private sealed class TestTransport : InMemoryTransport
    {
        private readonly TestNetwork _network;

        public TestTransport(ActorSystem system, Config config)
            : base(system, config) => _network = s_networks[SchemeIdentifier];

        public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
        {
            await _network.BeforeListen();
            return await base.Listen();
        }

        public override async Task<AssociationHandle> Associate(Address remoteAddress)
        {
            var route = (FormatAddress(((ExtendedActorSystem)System).Provider.DefaultAddress), FormatAddress(remoteAddress));
            if (_network._cuts.ContainsKey(route)) throw new InvalidAssociationException("the network is cut");
            var connection = new Connection(await base.Associate(remoteAddress));
            _network._connections.Add(connection);

            // A concurrent Cut may have missed this connection.
            if (_network._cuts.ContainsKey(route)) connection.Break();
            return connection;
        }
    }

    private sealed class Connection : AssociationHandle
    {
        private readonly AssociationHandle _inner;

        public Connection(AssociationHandle inner)
            : base(inner.LocalAddress, inner.RemoteAddress) => (_inner, ReadHandlerSource) = (inner, inner.ReadHandlerSource);

        public (string From, string To) Route => (FormatAddress(LocalAddress), FormatAddress(RemoteAddress));

        public void Break()
        {
#pragma warning disable CS0618 // Akka.Remote also calls it.
            _inner.Disassociate();
#pragma warning restore CS0618

            // Notify Akka as soon as it has registered its read handler.
            _ = ReadHandlerSource.Task.ContinueWith(
                reader => reader.Result.Notify(new Disassociated(DisassociateInfo.Unknown)),
                CancellationToken.None,
                TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default);
        }

        public override bool Write(ByteString payload) => _inner.Write(payload);

        [Obsolete("Akka.Remote calls it although it is marked as obsolete.")]
        public override void Disassociate() => _inner.Disassociate();

        public override bool Equals(object? obj) => ReferenceEquals(this, obj);

        public override int GetHashCode() => _inner.GetHashCode();
    }
}
