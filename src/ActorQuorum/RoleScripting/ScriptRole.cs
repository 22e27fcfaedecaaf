using System.Globalization;

namespace ActorQuorum.RoleScripting;

/// <summary>A fencing token: an increasing number that lets external systems reject a former leader.</summary>
/// <param name="Number">The term in Raft, or the epoch in the broadcast election (<c>aq vote</c>).</param>
/// <param name="Formation">Identifies the group of nodes within which epochs are comparable. Null for a Raft term.</param>
internal readonly record struct Fence(long Number, ulong? Formation)
{
    /// <summary>The environment variables for a script.</summary>
    public IEnumerable<(string Name, string Value)> EnvironmentVariables => Formation is { } formation
        ? [("ACTORQUORUM_EPOCH", Text), ("ACTORQUORUM_FORMATION", formation.ToString("x", CultureInfo.InvariantCulture))]
        : [("ACTORQUORUM_TERM", Text)];

    private string Text => Number.ToString(CultureInfo.InvariantCulture);

    public static Fence FromTerm(long term) => new(term, null);

    public static Fence FromEpoch(ulong formation, long epoch) => new(epoch, formation);

    public override string ToString() => Formation is null ? $"term {Text}" : $"epoch {Text}";
}

/// <summary>
/// The role of a node, as it is reported to <see cref="RoleScripts"/> and passed to the on-leader and on-follower scripts.
/// </summary>
/// <param name="IsLeader">Whether this node is the leader.</param>
/// <param name="Leader">The leader's name; empty if it is unknown.</param>
/// <param name="Fence">The latest fencing token that the node has seen.</param>
internal sealed record ScriptRole(bool IsLeader, string Leader, Fence Fence)
{
    /// <summary>
    /// The fencing token when this node became the leader. In the broadcast election, the token can increase without a change of leader.
    /// </summary>
    public Fence InitialFence { get; init; } = Fence;

    /// <summary>How long on-leader waits before it starts, so that a former leader can stop its work first.</summary>
    public TimeSpan StartDelay { get; init; }

    public bool IsOnlyMember { get; init; }

    /// <summary>Adapts the role to a Raft cluster. A partitioned former leader can take two election timeouts to step down.</summary>
    public ScriptRole InCluster(int members, TimeSpan electionTimeout) =>
        members > 1 ? this with { StartDelay = electionTimeout * 2 } : this with { IsOnlyMember = true };

    /// <summary>Whether a script must run for this role.</summary>
    /// <remarks>
    /// The first script runs once the node is the leader or knows one. After that, a script runs when the node gains or loses leadership,
    /// or has lost and regained it (<see cref="InitialFence"/> differs), because the script then needs the new fencing token. No script
    /// runs when only the token increases under the same leader, or when a follower's leader changes.
    /// </remarks>
    /// <param name="before">The role for which a script last ran, or null if no script has run yet.</param>
    public bool IsChangeFrom(ScriptRole? before) => before is null
        ? IsLeader || Leader.Length > 0
        : IsLeader != before.IsLeader || (IsLeader && InitialFence != before.InitialFence);
}
