using System.Text.RegularExpressions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Finds what a fault search cannot run, both in the code of an example and in the sentence of its page that says so.</summary>
/// <remarks>
/// The sentence has the form "A fault search cannot run REASON or REASON, so ADVICE", and its list item or paragraph links to the guide to
/// hosts or to the tutorial.
/// </remarks>
internal static partial class SearchObstacles
{
    public const string WebServer = "a web server";

    private static readonly (string Reason, string Pattern)[] s_known =
    [
        (WebServer, @"WebApplication\.|using Microsoft\.AspNetCore\."),
        ("an embedded node", @"\bQuorumNode\b|LocalCluster\.|Services\.AddActorQuorum\("),
        ("Akka.Cluster", @"WithClustering\(|WithQuorumClusterFormation\(|provider = cluster"),
        ("Akka.Remote", @"WithRemoting\("),
        ("Aspire", @"DistributedApplication\."),
        ("a real database", "DbDataSource|DbTransaction|JournalCopyOptions"),
        ("Data Protection's blocking calls", @"PersistKeysToQuorum\("),
        ("UDP broadcasts", @"VotingNode\."),
        ("an OTLP exporter", @"UseOtlpExporter\("),
    ];

    public static List<string> FindIn(string code) =>
        [.. s_known.Where(known => Regex.IsMatch(code, known.Pattern)).Select(known => known.Reason)];

    public static IEnumerable<string> ListStatedOn(Page page)
    {
        foreach (var passage in PassageStart().Split(page.Prose))
        {
            var text = Link().Replace(passage, "$1").Replace('\n', ' ');
            if (Statement().Match(Spaces().Replace(text, " ")) is not { Success: true } statement) continue;

            Advice().IsMatch(passage).ShouldBeTrue($"{page} must link to testing/hosts.md or to the tutorial in: {passage}");
            foreach (var reason in statement.Groups["reasons"].Value.Split([", ", " or "], StringSplitOptions.None)) yield return reason;
        }
    }

    [GeneratedRegex(@"\n\s*\n|\n- ")]
    private static partial Regex PassageStart();

    [GeneratedRegex(@"\[([^\]]+)\]\([^)]+\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex(@"fault search cannot run (?<reasons>.+?)(, so |\. |\.$)")]
    private static partial Regex Statement();

    [GeneratedRegex(@"(testing/hosts|tutorial)\.md")]
    private static partial Regex Advice();
}
