using System.Text.RegularExpressions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Checks that the manual is complete, and that it describes only the current version.</summary>
public sealed partial class ManualTests
{
    private const string UpgradeGuide = "docs/operate/upgrade.md";

    [Fact]
    public void The_index_of_samples_describes_each_sample()
    {
        var index = new Page("docs/start/samples.md").Prose;

        Directory.EnumerateDirectories(Path.Combine(Repository.Root, "samples")).Select(Path.GetFileName)
            .Where(sample => !index.Contains($"| [{sample}](", StringComparison.Ordinal)).ShouldBeEmpty();
    }

    [Fact]
    public void Each_screenshot_and_diagram_is_on_a_page()
    {
        var shown = Page.All.SelectMany(page => page.Links).Select(link => Path.GetFileName(link.Target)).ToHashSet();

        Directory.EnumerateFiles(Path.Combine(Repository.Root, "docs", "images")).Select(Path.GetFileName).Except(shown).ShouldBeEmpty();
    }

    /// <summary>The other two pages name the version that was measured, and the first version of each feature level.</summary>
    [Fact]
    public void Only_the_upgrade_guide_and_two_other_pages_mention_versions() =>
        FindMentions(OwnVersion(), UpgradeGuide, "docs/performance.md", "docs/internals/state-machine.md").ShouldBeEmpty();

    [Fact]
    public void Only_the_upgrade_guide_and_the_internals_mention_a_particular_feature_level() =>
        FindMentions(NumberedLevel(), UpgradeGuide, "docs/internals/").ShouldBeEmpty();

    /// <summary>A setup that is left behind when its page is renamed would silently stop checking that page.</summary>
    [Fact]
    public void Each_setup_script_belongs_to_a_page()
    {
        var folder = Path.Combine(Repository.Root, "tests", "EndToEnd", "ActorQuorum.EndToEnd.Tests", "Docs", "pages");
        var expected = Page.All.SelectMany(page => page.Blocks)
            .Select(block => block.Run.Replace("docs/", "").Replace(".md", "").Replace('#', '.') + ".sh");

        Directory.EnumerateFiles(folder, "*.sh", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(folder, file).Replace('\\', '/')).Except(expected).ShouldBeEmpty();
    }

    private static IEnumerable<string> FindMentions(Regex pattern, params string[] exemptPrefixes) =>
        from page in Page.All
        where page.Name.StartsWith("docs/", StringComparison.Ordinal) && !exemptPrefixes.Any(page.Name.StartsWith)
        from Match mention in pattern.Matches(page.Prose)
        select $"{page.Name}: {mention.Value}";

    // "level 9", also with a link around the word.
    [GeneratedRegex(@"\blevel(\]\([^)]*\))?\s\d+\b")]
    private static partial Regex NumberedLevel();

    // "version 0.9" or "0.11.0", but not a duration such as "0.5 s".
    [GeneratedRegex(@"\b(?i:versions?|releases?)\s0\.\d+|(?<![\d.])0\.\d+\.\d+(?!\.?\d)")]
    private static partial Regex OwnVersion();
}
