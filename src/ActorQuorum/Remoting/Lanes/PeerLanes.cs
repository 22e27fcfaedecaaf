using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;

namespace ActorQuorum.Remoting.Lanes;

/// <summary>Turns off the lanes of an actor system (<c>peers.lanes</c>).</summary>
internal sealed class NoLanesSetup : Setup;

/// <summary>
/// The Akka extension for *lanes*: a fast path on which peer messages bypass the five Akka.Remote actors that would only pass them on.
/// <see cref="OutboundLane"/> writes frames directly to an open connection, and the transport delivers received frames directly to their
/// actor through this class.
/// </summary>
/// <remarks>
/// Akka.Remote still opens, monitors and closes each association, and the frames are identical to its own, so a node with lanes
/// interoperates with a node without them.
/// </remarks>
internal sealed class PeerLanes : IExtension
{
    private static readonly string[] s_logSettings = ["log-sent-messages", "log-received-messages", "log-frame-size-exceeding"];

    public bool AreEnabled { get; set; }

    /// <summary>Delivers a received frame, or returns false to leave it to Akka.Remote.</summary>
    public volatile Func<ReceivedFrame, bool>? Receiver;

    /// <summary>
    /// Enables the lanes for a transport that supports them. They stay off if a transport adapter or Akka's message logging must see the
    /// messages.
    /// </summary>
    public static PeerLanes Enable(ActorSystem system, Type transport)
    {
        var lanes = Get(system);
        var settings = system.Settings.Config.GetConfig("akka.remote");
        lanes.AreEnabled = !system.Settings.Setup.Get<NoLanesSetup>().HasValue
            && IsOnlyTransport(system.Settings.Config, transport)
            && s_logSettings.All(name => settings.GetString(name, "off") is "off" or "false" or "no");
        return lanes;
    }

    public static PeerLanes Get(ActorSystem system) => system.WithExtension<PeerLanes, Provider>();

    /// <summary>Passes a peer message to its actor. Returns false if the transport must give the frame to Akka.Remote.</summary>
    public bool TryDeliver(ReadOnlyMemory<byte> frame) =>
        AreEnabled && Receiver is { } receiver && RemoteFrame.TryRead(frame, out var received) && receiver(received);

    private static bool IsOnlyTransport(Config system, Type transport) =>
        system.GetStringList("akka.remote.enabled-transports") is [var only]
        && system.GetString($"{only}.transport-class", "").Split(',')[0].Trim() == transport.FullName
        && system.GetStringList($"{only}.applied-adapters", []).Count == 0;

    private sealed class Provider : ExtensionIdProvider<PeerLanes>
    {
        public override PeerLanes CreateExtension(ExtendedActorSystem system) => new();
    }
}
