using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;

namespace ActorQuorum.Remoting;

/// <summary>
/// The settings of <see cref="RemotePeers"/>: this node's identity, the members that it knows at startup, message limits, and callbacks
/// that supply the node's current state for message headers.
/// </summary>
internal sealed record PeerOptions
{
    /// <summary>The ID of the cluster. Messages from other clusters are rejected.</summary>
    public required ulong ClusterId { get; init; }

    public required MemberId Self { get; init; }

    /// <summary>Identifies this node's data directory. Never zero.</summary>
    public required ulong Incarnation { get; init; }

    /// <summary>A random id for this process, which lets other members detect a restart.</summary>
    public ulong Process { get; init; } = (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    /// <summary>This node's name and address. The start time is set only in the broadcast election.</summary>
    public required SenderContact Contact { get; init; }

    public IReadOnlyDictionary<MemberId, PeerAddress> Peers { get; init; } = new Dictionary<MemberId, PeerAddress>();

    /// <summary>The addresses to dial instead of the advertised ones, by the member's name (<c>peers.dial</c>).</summary>
    public IReadOnlyDictionary<string, string> DialAddresses { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Returns whether messages from unknown nodes of this cluster are currently accepted. Null means never. The broadcast election always
    /// accepts them. A Raft node accepts them while it has no leader, because a new member may have become the leader.
    /// </summary>
    public Func<bool>? AcceptsUnknownPeers { get; init; }

    /// <summary>Returns the leader that this node follows, which can be a member that it does not know yet.</summary>
    public Func<MemberId> GetLeader { get; init; } = static () => MemberId.None;

    /// <summary>Returns the committed membership that this node announces on incoming connections, or null.</summary>
    public Func<MembershipAnnouncement?> GetAnnouncement { get; init; } = static () => null;

    /// <summary>The highest feature level that this node supports.</summary>
    public int SupportedLevel { get; init; } = FeatureLevel.Current;

    /// <summary>The feature level that a peer must support in any cluster.</summary>
    public int PreviousLevel { get; init; } = FeatureLevel.Previous;

    public bool TakesBackups { get; init; }

    /// <summary>
    /// Returns the log position of this node's latest change to users and roles, for <see cref="MessageHeader.LastAuthPosition"/>.
    /// </summary>
    public Func<LogPosition> GetLastAuthPosition { get; init; } = static () => default;

    /// <summary>
    /// Called for each accepted message of a leader, before the actors receive it, with the log position of the leader's latest change to
    /// users and roles.
    /// </summary>
    public Action<LogPosition>? OnLeaderAuthPosition { get; init; }

    /// <summary>
    /// Returns the feature level that this node has applied. The broadcast election has no log, so its level never rises.
    /// </summary>
    public Func<int> GetClusterLevel { get; init; } = static () => FeatureLevel.Initial;

    /// <summary>The maximum size of a message without its header (<c>limits.frame-size</c>).</summary>
    public int FrameSizeBytes { get; init; } = 8 << 20;

    public int UnknownPeerLimit { get; init; } = 1024;

    /// <summary>The minimum time between two identical warnings about a member.</summary>
    public TimeSpan WarningPeriod { get; init; } = TimeSpan.FromSeconds(10);

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Whether this node takes part in the broadcast election (<c>aq vote</c>) instead of Raft.</summary>
    public bool IsBroadcastElection => Contact.BirthMs > 0;

    public MessageHeader CreateHeader(MemberId to) => new(ClusterId, Self, to, Incarnation, Process)
    {
        SupportedLevel = SupportedLevel, Contact = Contact, TakesBackups = TakesBackups, LastAuthPosition = GetLastAuthPosition(),
    };
}
