using System.Text.RegularExpressions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Checks the links between pages, from pages to code, and from code to pages.</summary>
public sealed partial class LinkTests
{
    private const string IndexPage = "docs/README.md";

    [Theory]
    [MemberData(nameof(Page.Names), MemberType = typeof(Page))]
    public void Every_relative_link_points_to_an_existing_file_and_heading(string name)
    {
        var page = new Page(name);
        foreach (var (_, target) in page.Links)
        {
            var (file, anchor) = Resolve(page, target);
            Path.Exists(Path.Combine(Repository.Root, file)).ShouldBeTrue($"{name} links to {target}");
            if (anchor.Length > 0) new Page(file).Anchors.ShouldContain(anchor, $"{name} links to {target}");
        }
    }

    [Theory]
    [MemberData(nameof(Page.Names), MemberType = typeof(Page))]
    public void A_linked_source_file_contains_the_type_and_member_in_the_link_text(string name)
    {
        var page = new Page(name);
        foreach (var (text, target) in page.Links)
        {
            var file = Resolve(page, target).File;
            if (CodeName().Match(text) is not { Success: true } code || !SourceFile().IsMatch(file)) continue;
            var source = File.ReadAllText(Path.Combine(Repository.Root, file));
            source.ShouldMatch($@"\b(class|record|struct|interface|enum) {code.Groups["type"].Value}\b", $"{name} links to {text}");
            source.ShouldMatch($@"\b{code.Groups["member"].Value}\b", $"{name} links to {text}");
        }
    }

    [Fact]
    public void Every_source_file_mentioned_in_the_docs_exists()
    {
        string[] folders = ["src", "tests", "samples"];
        var files = folders
            .SelectMany(folder => Directory.EnumerateFiles(Path.Combine(Repository.Root, folder), "*.cs", SearchOption.AllDirectories))
            .Where(file => !IsBuildOutput(file)).Select(Path.GetFileName).ToHashSet();
        var mentions =
            from page in Page.All
            from Match match in FileName().Matches(page.Prose)
            select (page.Name, File: match.Groups["file"].Value);
        mentions.Where(name => !files.Contains(name.File)).ShouldBeEmpty();
    }

    [Fact]
    public void The_index_lists_every_page()
    {
        var index = new Page(IndexPage);
        var listed = index.Links.Select(link => Resolve(index, link.Target).File).ToHashSet();
        var pages = Page.All.Select(page => page.Name)
            .Where(name => name.StartsWith("docs/", StringComparison.Ordinal) && name != IndexPage);
        pages.Where(name => !listed.Contains(name)).ShouldBeEmpty($"add them to {IndexPage}");
    }

    [Fact]
    public void Every_page_and_heading_mentioned_in_the_code_exists()
    {
        string[] folders = ["src", "tests", "samples", "config"];
        string[] extensions = [".cs", ".conf", ".proto", ".props", ".csproj", ".txt"];
        var pages = Page.All.ToDictionary(page => page.Name);
        List<string> missing = [];
        var files = folders.Select(folder => Path.Combine(Repository.Root, folder))
            .SelectMany(folder => Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories));
        foreach (var file in files)
        {
            if (!extensions.Contains(Path.GetExtension(file)) || IsBuildOutput(file)) continue;
            foreach (Match mention in PageInCode().Matches(File.ReadAllText(file)))
            {
                var heading = mention.Groups["heading"];
                var exists = pages.TryGetValue(mention.Groups["page"].Value, out var page);
                if (!exists || (heading.Success && !HasHeading(page!, heading.Value)))
                    missing.Add($"{Path.GetRelativePath(Repository.Root, file)}: {mention.Value}");
            }
        }

        missing.ShouldBeEmpty();
    }

    private static bool IsBuildOutput(string file) => file.Split(Path.DirectorySeparatorChar).Intersect(["bin", "obj"]).Any();

    private static bool HasHeading(Page page, string heading) =>
        page.Prose.Split('\n').Any(line => line.StartsWith('#') && line.TrimStart('#').Trim() == heading);

    /// <summary>Returns the path relative to the repository root, and the anchor.</summary>
    private static (string File, string Anchor) Resolve(Page page, string target)
    {
        var parts = target.Split('#');
        var folder = Path.GetDirectoryName(page.FullPath)!;
        var file = parts[0].Length == 0 ? page.FullPath : Path.GetFullPath(Path.Combine(folder, parts[0]));
        return (Path.GetRelativePath(Repository.Root, file).Replace('\\', '/'), parts.ElementAtOrDefault(1) ?? "");
    }

    [GeneratedRegex(@"^`(?<type>[A-Z]\w+)(\.(?<member>[A-Z]\w+))?`$")]
    private static partial Regex CodeName();

    [GeneratedRegex(@"^src/.*\.cs$")]
    private static partial Regex SourceFile();

    [GeneratedRegex(@"`(?<file>[\w.]+\.cs)`")]
    private static partial Regex FileName();

    // A page with an optional quoted heading: (docs/internals/formats.md, "Record"). The heading may be on the next line.
    [GeneratedRegex("""(?<page>docs/[\w/-]+\.md)(,[\s/#*]+"(?<heading>[^"]+)")?""")]
    private static partial Regex PageInCode();
}
