namespace ActorQuorum.Configuration;

/// <summary>Scripts that run when the node's role changes (<c>roles</c>).</summary>
public sealed record RoleOptions
{
    /// <summary>Runs when this node becomes the leader (<c>roles.on-leader</c>); null for none.</summary>
    public string? OnLeader { get; init; }

    /// <summary>
    /// Runs when this node loses leadership, and the first time it follows a leader (<c>roles.on-follower</c>); null for none.
    /// </summary>
    public string? OnFollower { get; init; }

    /// <summary>How long a script may run before it is killed (<c>roles.timeout</c>).</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(30);
}
