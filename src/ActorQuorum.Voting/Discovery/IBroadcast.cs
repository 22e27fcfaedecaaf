using System.Net;

namespace ActorQuorum.Voting.Discovery;

/// <summary>
/// The transport of peer discovery: sends datagrams to all nodes on a real or simulated network. Datagrams can be lost or duplicated.
/// </summary>
internal interface IBroadcast : IAsyncDisposable
{
    /// <summary>Starts receiving datagrams.</summary>
    /// <param name="receive">Called for each datagram, one at a time, on any thread. This node also receives its own datagrams.</param>
    /// <exception cref="IOException">The port cannot be opened. The message says what to do.</exception>
    void Start(DatagramHandler receive);

    /// <summary>Sends a datagram to all nodes. Never blocks and never throws.</summary>
    void Send(ReadOnlyMemory<byte> datagram);
}

/// <summary>Handles a received datagram.</summary>
/// <param name="datagram">
/// The bytes, valid only during the call. An oversized datagram is truncated to <see cref="AnnouncementCodec.LimitBytes"/> + 1 bytes.
/// </param>
/// <param name="source">The address of the sender.</param>
internal delegate void DatagramHandler(ReadOnlySpan<byte> datagram, IPAddress source);
