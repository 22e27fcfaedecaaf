namespace ActorQuorum.Tests.Support;

/// <summary>Finds the leader among in-process nodes. With the default timeout, a busy machine can elect another at any time.</summary>
internal static class Leadership
{
    /// <summary>An election timeout for tests that need the same leader throughout. It delays the first election.</summary>
    public static readonly TimeSpan SteadyTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Waits until all given nodes agree on the leader and the term, and returns the leader.</summary>
    public static async Task<QuorumNode> LeaderAsync(IEnumerable<QuorumNode> members)
    {
        QuorumNode[] nodes = [.. members];
        QuorumNode? leader = null;
        await Eventually.ShouldBeAsync(
            () => nodes.Select(GetLeaderAndTerm).Distinct().ToArray() is [({ } name, _)]
                && (leader = Array.Find(nodes, node => node.Status.Self.Name == name)) is { Role: Role.Leader },
            "all nodes agree on a leader");
        return leader!;
    }

    private static (string? Leader, long Term) GetLeaderAndTerm(QuorumNode node) => (node.Leader?.Name, node.Status.Term);
}
