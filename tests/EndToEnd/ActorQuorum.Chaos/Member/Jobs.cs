namespace ActorQuorum.Chaos.Member;

/// <summary>The names of the actors that must each run in one place only.</summary>
internal static class Jobs
{
    public const string QuorumSingleton = "quorum-singleton";
    public const string ClusterSingleton = "cluster-singleton";

    public static IReadOnlyList<string> Entities { get; } = [.. Enumerable.Range(1, 5).Select(number => $"entity-{number}")];

    public static IReadOnlyList<string> All { get; } = [QuorumSingleton, ClusterSingleton, .. Entities];
}
