using System.Text.RegularExpressions;

namespace ActorQuorum.Docs.Tests;

/// <summary>A C# example of the manual, with the facts that <see cref="ExampleSearchTests"/> needs to search it.</summary>
internal sealed partial record ManualExample(Page Page, CodeBlock Block)
{
    /// <summary>The testing guides and the tutorial are left out, because they show tests of their own, which other classes run.</summary>
    public static IReadOnlyList<Page> Pages { get; } =
    [
        .. Page.All.Where(page => page.Name == "README.md" || page.Name.StartsWith("docs/", StringComparison.Ordinal))
            .Where(page => !page.Name.StartsWith("docs/testing/", StringComparison.Ordinal) && page.Name != "docs/start/tutorial.md"),
    ];

    /// <summary>All C# blocks of those pages, except for tests that use the TestKit themselves.</summary>
    public static IReadOnlyList<ManualExample> All { get; } =
    [
        .. from page in Pages
           from block in page.Blocks
           where block.Language == "csharp" && !block.Text.Contains("ActorQuorum.TestKit", StringComparison.Ordinal)
               && !block.Text.Contains("[Fact]", StringComparison.Ordinal)
           select new ManualExample(page, block),
    ];

    public string Place => Block.Place;

    /// <summary>Whether the simulator can run this example. A fragment has the obstacles of its source file.</summary>
    public bool IsSearched => !SearchObstacles.AreIn(Block.Text)
        && (Block.Source.Length == 0 || !SearchObstacles.AreIn(File.ReadAllText(Path.Combine(Repository.Root, Block.Source))));

    public bool HasLocalNode => Block.Text.Contains("StartLocalAsync", StringComparison.Ordinal)
        || Block.Text.Contains("NodeOptions.Local", StringComparison.Ordinal);

    /// <summary>Whether the example competes for a lock or for leadership, so that the search needs a second replica.</summary>
    public bool HasRival => !HasLocalNode && Competition().IsMatch(Block.Text);

    /// <summary>Whether the main function has an endless loop.</summary>
    public bool RunsForever => EndlessLoop().IsMatch(Block.Text);

    /// <summary>Whether the main function returns only when its host is stopped.</summary>
    public bool RunsItsHost => HostRun().IsMatch(Block.Text);

    /// <summary>The prefix of the keys whose changes the example waits for, or null.</summary>
    public string? FollowedPrefix => Following().Match(Block.Text) is { Success: true } match ? match.Groups["prefix"].Value : null;

    [GeneratedRegex(@"app\.Run(Async)?\(|Build\(\)\.RunAsync\(")]
    private static partial Regex HostRun();

    [GeneratedRegex("FencingToken|AddLeaderHostedService|WithQuorumProjection.*app.Run", RegexOptions.Singleline)]
    private static partial Regex Competition();

    [GeneratedRegex(
        @"^(while \(true\)|await foreach .*(FollowAsync|ListAndWatchAsync)|await system.WhenTerminated)",
        RegexOptions.Multiline)]
    private static partial Regex EndlessLoop();

    [GeneratedRegex("""(?s)StartingWith\("(?<prefix>[^"]+)".*(WatchAsync|FollowAsync)|AddQuorumConfiguration\("(?<prefix>[^"]+)""")]
    private static partial Regex Following();
}
