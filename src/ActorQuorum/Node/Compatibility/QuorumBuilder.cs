using System.Runtime.CompilerServices;
using ActorQuorum.Transport;

namespace ActorQuorum;

// Obsolete members of QuorumBuilder, kept for compatibility with earlier releases: custom transports and the former processor handler type.
public sealed partial class QuorumBuilder
{
    internal Func<FrameTransportContext, IFrameTransport>? CreateFrameTransport { get; private set; }

    /// <summary>Sends the messages between the members through your own transport.</summary>
    /// <param name="make">Creates the transport. After a solo or reset, the node disposes the transport and creates another.</param>
    /// <returns>This builder.</returns>
    [Obsolete(
        "Name an Akka.Remote transport in NodeOptions.Akka, or use LocalCluster for nodes in one process.",
        DiagnosticId = Obsoletion.Id)]
    public QuorumBuilder UseTransport(Func<FrameTransportContext, IFrameTransport> make)
    {
        ArgumentNullException.ThrowIfNull(make);
        CreateFrameTransport = make;
        return this;
    }

    // The priority keeps lambdas, which fit both overloads, from being ambiguous.
    [OverloadResolutionPriority(-1)]
    [Obsolete("Use the handler and transaction types of the namespace ActorQuorum.Processors.", DiagnosticId = Obsoletion.Id)]
    public QuorumBuilder AddProcessor(string name, StateMachines.Processors.ProcessorHandler handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        return AddProcessor(name, (ActorQuorum.Processors.ProcessorHandler)((store, payload) => handler(new(store), payload)));
    }
}
