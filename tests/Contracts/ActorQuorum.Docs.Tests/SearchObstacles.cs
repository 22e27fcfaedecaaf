using System.Text.RegularExpressions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Finds what a fault search cannot run in the code of an example. The TestKit's reference must name each such limit.</summary>
internal static class SearchObstacles
{
    /// <summary>The words with which the reference names each limit, and the code that meets it.</summary>
    public static IReadOnlyList<(string Limit, string Pattern)> All { get; } =
    [
        ("Akka.Cluster", @"WithClustering\(|WithQuorumClusterFormation\(|provider = cluster"),
        ("Akka.Remote", @"WithRemoting\("),
        ("an Aspire app host", @"DistributedApplication\."),
        ("a real database", "DbDataSource|DbTransaction|JournalCopyOptions"),
        ("`PersistKeysToQuorum`", @"PersistKeysToQuorum\("),
        ("a `VotingNode`", @"VotingNode\."),
        ("an OTLP exporter", @"UseOtlpExporter\("),
        ("A simulation has one cluster", "QuorumClient second"),
        ("`LocalCluster`", @"LocalCluster\."),

        // These examples read their members from a file that the reader has saved.
        ("the cluster must have the application's members", @"NodeOptionsReader\.|AddActorQuorum\(builder\.Configuration"),
    ];

    public static bool AreIn(string code) => All.Any(obstacle => Regex.IsMatch(code, obstacle.Pattern));
}
