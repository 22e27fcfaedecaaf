using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform;

namespace ActorQuorum.Remoting.Messages;

/// <summary>Identifies the sender and the receiver of a message. Every message between nodes has a header.</summary>
/// <param name="ClusterId">The sender's cluster.</param>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Incarnation">Identifies the sender's data directory.</param>
/// <param name="Process">A random number that the sender chooses each time it starts.</param>
internal readonly record struct MessageHeader(ulong ClusterId, MemberId From, MemberId To, ulong Incarnation, ulong Process)
{
    public uint ProtocolVersion { get; init; } = PeerProtocol.Newest;

    /// <summary>The highest feature level that the sender supports.</summary>
    public int SupportedLevel { get; init; } = FeatureLevel.Current;

    public bool TakesBackups { get; init; }

    /// <summary>
    /// A log position at or after the sender's latest change to users and roles, or zero if authentication is disabled. A starting member
    /// reads this position from its leader's messages, and admits clients only after applying the log that far, so that it does not grant
    /// access that has been revoked.
    /// </summary>
    public LogPosition LastAuthPosition { get; init; }

    /// <summary>The sender's name and address. Null in messages to nodes that already know the sender.</summary>
    public SenderContact? Contact { get; init; }
}

/// <summary>The name and address of a message's sender.</summary>
/// <remarks><c>BirthMs</c> is the sender's start time in Unix milliseconds. Only the broadcast election sets it.</remarks>
internal sealed record SenderContact(string Name, string Host, int Port, long BirthMs);
