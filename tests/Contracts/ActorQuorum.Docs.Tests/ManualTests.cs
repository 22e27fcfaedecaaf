using System.Text.RegularExpressions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Checks that the manual is complete, and that it describes only the current version.</summary>
public sealed partial class ManualTests
{
    private static readonly string[] s_pagesWithHistory = ["docs/operate/upgrade.md", "docs/performance.md", "docs/internals/"];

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

    [Fact]
    public void Only_the_upgrade_notes_mention_earlier_versions()
    {
        var mentions =
            from page in Page.All
            where page.Name.StartsWith("docs/", StringComparison.Ordinal) && !s_pagesWithHistory.Any(page.Name.StartsWith)
            from Match mention in OwnVersion().Matches(page.Prose)
            select $"{page.Name}: {mention.Value}";

        mentions.ShouldBeEmpty();
    }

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

    // "version 0.9" or "0.11.0", but not a duration such as "0.5 s".
    [GeneratedRegex(@"\b(?i:versions?|releases?) 0\.\d+|(?<![\d.])0\.\d+\.\d+(?!\.?\d)")]
    private static partial Regex OwnVersion();
}
