namespace ActorQuorum.Tests.Node;

/// <summary>Finds the leader among in-process nodes. On a busy machine, a new leader can be elected at any time.</summary>
internal static class Leadership
{
    private const int MaxElections = 20;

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

    /// <summary>Runs a check that requires a stable leader. Retries the check if it fails and the leader has changed.</summary>
    public static async Task CheckAsync(IEnumerable<QuorumNode> members, Func<QuorumNode, Task> check)
    {
        QuorumNode[] nodes = [.. members];
        for (var elections = 0; ; elections++)
        {
            var leader = await LeaderAsync(nodes);
            (string?, long) leaderAndTerm = (leader.Status.Self.Name, leader.Status.Term);
            try
            {
                await check(leader);
                return;
            }
            catch (Exception) when (elections < MaxElections && Array.Exists(nodes, node => GetLeaderAndTerm(node) != leaderAndTerm))
            {
                // The check may have failed because of the election.
            }
        }
    }

    private static (string? Leader, long Term) GetLeaderAndTerm(QuorumNode node) => (node.Leader?.Name, node.Status.Term);
}
