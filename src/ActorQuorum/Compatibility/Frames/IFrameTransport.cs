using FormerId = ActorQuorum.Core.Raft.MemberId;

namespace ActorQuorum.Transport;

/// <summary>A custom transport, implemented by an application, that carries the members' messages as frames (opaque byte blocks).</summary>
/// <remarks>
/// A frame must arrive whole and unchanged, or not at all. Frames may be lost, duplicated and delayed. The transport must control who can
/// send frames, because members trust each other.
/// </remarks>
[Obsolete("Implement Akka.Remote.Transport.Transport, and name it in NodeOptions.Akka.", DiagnosticId = Obsoletion.Id)]
public interface IFrameTransport : IAsyncDisposable
{
    /// <summary>Starts passing incoming frames to <paramref name="receiver"/>. <see cref="Connect"/> may be called first.</summary>
    Task StartAsync(IFrameReceiver receiver, CancellationToken cancellationToken);

    /// <summary>Adds a member, or changes its peer address.</summary>
    void Connect(FormerId member, string address);

    /// <summary>Removes a member.</summary>
    void Disconnect(FormerId member);

    /// <summary>Sends a frame. This method must not block or throw.</summary>
    /// <returns>False if the frame definitely was not sent.</returns>
    bool Send(FormerId to, FrameLane lane, ReadOnlyMemory<byte> frame);
}

/// <summary>Receives the frames for a node. Its methods can be called on any thread.</summary>
[Obsolete("Implement Akka.Remote.Transport.Transport, and name it in NodeOptions.Akka.", DiagnosticId = Obsoletion.Id)]
public interface IFrameReceiver
{
    /// <summary>Passes a frame to the node. The task completes when the node can accept the next frame (backpressure).</summary>
    ValueTask ReceiveAsync(ReadOnlyMemory<byte> frame, CancellationToken cancellationToken = default);

    /// <summary>Reports a broken connection, so that requests to the member fail sooner. Calling it is optional.</summary>
    void Lost(FormerId member);
}

/// <summary>The kind of traffic that a frame belongs to. The node sends all frames as <see cref="Main"/>.</summary>
[Obsolete("Implement Akka.Remote.Transport.Transport, and name it in NodeOptions.Akka.", DiagnosticId = Obsoletion.Id)]
public enum FrameLane
{
    Main,
    Bulk,
}

/// <summary>Describes the node that a transport is created for.</summary>
/// <param name="ClusterId">The id of the cluster.</param>
/// <param name="Self">The id of the node.</param>
/// <param name="Listen">The node's peer address.</param>
/// <param name="FrameLimitBytes">The size of the largest frame that the node sends or accepts.</param>
[Obsolete("Implement Akka.Remote.Transport.Transport, and name it in NodeOptions.Akka.", DiagnosticId = Obsoletion.Id)]
public sealed record FrameTransportContext(ulong ClusterId, FormerId Self, string Listen, int FrameLimitBytes);
