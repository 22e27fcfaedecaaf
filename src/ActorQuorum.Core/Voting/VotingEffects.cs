using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <summary>
/// The output of the broadcast election's state machine for one batch of inputs (a turn). The node's actors must carry out this work after
/// <see cref="VotingCore.EndTurn"/>, in the order in which the properties are declared. Each core clears and reuses one instance.
/// </summary>
internal sealed class VotingEffects
{
    /// <summary>
    /// Changes of this node's role or master, in order. A master must step down before any of this turn's messages is sent.
    /// </summary>
    public List<VotingRoleChange> RoleChanges { get; } = [];

    /// <summary>
    /// The epoch to store, or null. The core holds back everything that depends on it until <see cref="EpochDurable"/> arrives.
    /// </summary>
    public PersistEpoch? Persist { get; set; }

    /// <summary>Members to stay connected to. The address of a known member can change.</summary>
    public List<VotingMember> Connect { get; } = [];

    /// <summary>Messages to send immediately. Delivery is best effort.</summary>
    public List<VotingMessage> Messages { get; } = [];

    /// <summary>Members to disconnect from, after the messages of this turn were sent.</summary>
    public List<MemberId> Disconnect { get; } = [];

    public List<VotingEvent> Events { get; } = [];

    /// <summary>Why the node must stop, or null to keep running. Once it has stopped, the core produces no more effects.</summary>
    public VotingStop? Stop { get; set; }

    public void Clear()
    {
        RoleChanges.Clear();
        Persist = null;
        Connect.Clear();
        Messages.Clear();
        Disconnect.Clear();
        Events.Clear();
        Stop = null;
    }
}

/// <summary>
/// A request to store an epoch durably. Report completion with an <see cref="EpochDurable"/> that has the same sequence number.
/// </summary>
internal sealed record PersistEpoch(VotingEpoch Epoch, long Sequence);

internal enum VotingRole
{
    /// <summary>No acting master is known.</summary>
    None = 0,

    /// <summary>Another node acts as master.</summary>
    Slave = 1,

    Master = 2,
}

/// <summary>
/// A change of role, master or epoch. If only the epoch changes, the same master has continued without interruption.
/// </summary>
/// <param name="From">The previous role.</param>
/// <param name="To">The new role.</param>
/// <param name="Master">The new master, or null.</param>
/// <param name="Epoch">The epoch of the master. When a master steps down, the epoch that ended.</param>
/// <param name="Cause">The reason, as text for the log.</param>
internal sealed record VotingRoleChange(VotingRole From, VotingRole To, VotingMember? Master, VotingEpoch Epoch, string Cause);

internal enum VotingStopReason
{
    /// <summary>The node was asked to leave and has notified its peers.</summary>
    Dispatched = 1,

    /// <summary>At least as many members are lost as live.</summary>
    MoreLostThanLive = 2,

    /// <summary>The votes were split, and this node's group was not the largest.</summary>
    NoMajority = 3,

    /// <summary>Another live node has the same name.</summary>
    NameTaken = 4,
}

/// <summary>Stops the node. <paramref name="Text"/> tells the operator what happened and what to do.</summary>
internal sealed record VotingStop(VotingStopReason Reason, string Text);
