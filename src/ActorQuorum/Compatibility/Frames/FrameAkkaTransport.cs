using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;

namespace ActorQuorum.Compatibility.Frames;

/// <summary>
/// Adapts the obsolete <c>IFrameTransport</c> extension point, with which an application carries the members' messages itself, to
/// Akka.Remote. Akka creates this transport from <see cref="Settings"/>, and it delegates to the node's <see cref="FrameNetwork"/>.
/// </summary>
internal sealed class FrameAkkaTransport : Akka.Remote.Transport.Transport
{
    private readonly FrameNetwork _network;

    public FrameAkkaTransport(ActorSystem system, Config config)
    {
        _network = system.Settings.Setup.Get<FrameNetwork>().Value;
        (System, Config, SchemeIdentifier, MaximumPayloadBytes) = (system, config, FrameNetwork.Scheme, _network.PayloadLimitBytes);
    }

    /// <summary>
    /// The Akka settings that select this transport. The handshake timeout is short, because Akka does not resend a lost handshake message.
    /// </summary>
    public static Config Settings { get; } = ConfigurationFactory.ParseString($$"""
        akka.remote {
          enabled-transports = ["akka.remote.frames"]
          frames.transport-class = "{{typeof(FrameAkkaTransport).AssemblyQualifiedName}}"
          handshake-timeout = 1s
        }
        """);

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen() =>
        Task.FromResult(_network.Listen(System.Settings.Setup.Get<Remoting.Sockets.InboundLoad>().Value));

    public override Task<AssociationHandle> Associate(Address remoteAddress) => _network.ConnectAsync(remoteAddress);

    // The node disposes the network after its actor system has terminated.
    public override Task<bool> Shutdown() => Task.FromResult(true);

    public override bool IsResponsibleFor(Address remote) => true;
}
