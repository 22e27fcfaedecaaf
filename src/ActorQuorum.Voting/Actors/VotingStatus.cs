namespace ActorQuorum.Voting;

/// <summary>The role of a node in the broadcast election.</summary>
public enum VotingRole
{
    /// <summary>There is no known master, because the election is not complete or there is no majority.</summary>
    None,

    /// <summary>Another node is the master.</summary>
    Slave,

    /// <summary>This node is the master.</summary>
    Master,
}

/// <summary>
/// A change to a node's role, master or epoch. If only the epoch has changed, the same master has continued without interruption.
/// </summary>
/// <param name="Role">The new role.</param>
/// <param name="Master">The name of the master; null if <paramref name="Role"/> is <see cref="VotingRole.None"/>.</param>
/// <param name="Formation">The ID of the group of nodes that elected the master; zero before the first election.</param>
/// <param name="Epoch">The master's fencing token. It increases with each new master in the same <paramref name="Formation"/>.</param>
/// <param name="Previous">The previous role.</param>
public sealed record VotingRoleChange(VotingRole Role, string? Master, ulong Formation, long Epoch, VotingRole Previous);

/// <summary>A node's state in the broadcast election, and its view of the other nodes.</summary>
public sealed record VotingStatus
{
    /// <summary>The name of the node.</summary>
    public required string Name { get; init; }

    /// <summary>The address (host:port) that other nodes connect to.</summary>
    public required string Address { get; init; }

    /// <summary>The current role.</summary>
    public VotingRole Role { get; init; }

    /// <summary>The name of the master, or null.</summary>
    public string? Master { get; init; }

    /// <summary>The ID of the group of nodes that elected the master.</summary>
    public ulong Formation { get; init; }

    /// <summary>The master's fencing token, which increases with each new master in the same <see cref="Formation"/>.</summary>
    public long Epoch { get; init; }

    /// <summary>The names of the connected nodes.</summary>
    public IReadOnlyList<string> Connected { get; init; } = [];

    /// <summary>The names of the nodes that disappeared without notice and have not returned.</summary>
    public IReadOnlyList<string> Lost { get; init; } = [];

    /// <summary>The names of the nodes that left gracefully.</summary>
    public IReadOnlyList<string> Dispatched { get; init; } = [];
}
