using System.Text.RegularExpressions;

namespace ActorQuorum.Tests.Support;

/// <summary>A Markdown page, identified by its path relative to the repository root.</summary>
internal sealed partial record Page(string Name)
{
    /// <summary>The documentation, the pages in the repository root, the GitHub templates and two more READMEs.</summary>
    public static IReadOnlyList<Page> All { get; } =
    [
        .. Directory.EnumerateFiles(Repository.Root, "*.md")
            .Concat(((string[])["docs", ".github", "src/Packaging", "tests/Unit/ActorQuorum.Core.Tests/traces"]).SelectMany(FilesIn))
            .Select(file => new Page(Path.GetRelativePath(Repository.Root, file).Replace('\\', '/')))
            .OrderBy(page => page.Name, StringComparer.Ordinal),
    ];

    public static TheoryData<string> Names => [.. All.Select(page => page.Name)];

    public string FullPath => Path.Combine(Repository.Root, Name);

    public IEnumerable<CodeBlock> Blocks
    {
        get
        {
            CodeBlock? block = null;
            var (number, run) = (0, Name);
            foreach (var line in File.ReadLines(FullPath))
            {
                number++;
                if (RunStart().Match(line) is { Success: true } start) run = $"{Name}#{start.Groups["name"]}";
                if (Fence().Match(line) is not { Success: true } fence)
                {
                    block?.Lines.Add(line.Length > block.Indent ? line[block.Indent..] : "");
                }
                else if (block is null)
                {
                    block = new($"{Name}:{number}", fence.Groups["language"].Value, fence.Groups["indent"].Length, [])
                    {
                        Source = fence.Groups["source"].Value,
                        IsCheckedOutput = fence.Groups["output"].Success,
                        Run = run,
                    };
                }
                else
                {
                    yield return block;
                    block = null;
                }
            }

            block.ShouldBeNull($"{Name} has an unclosed code block");
        }
    }

    /// <summary>The text without code blocks.</summary>
    public string Prose => CodeBlocks().Replace(File.ReadAllText(FullPath), "");

    /// <summary>The relative links. External URLs are excluded.</summary>
    public IEnumerable<(string Text, string Target)> Links =>
        from Match link in Link().Matches(Prose)
        where !link.Groups["target"].Value.Contains("://", StringComparison.Ordinal)
        select (link.Groups["text"].Value, link.Groups["target"].Value);

    /// <summary>The anchors of the headings, as GitHub generates them: lowercase, with words joined by hyphens.</summary>
    public IEnumerable<string> Anchors =>
        from line in Prose.Split('\n')
        where line.StartsWith('#')
        select Punctuation().Replace(line.TrimStart('#').Trim().ToLowerInvariant(), "").Replace(' ', '-');

    public override string ToString() => Name;

    private static IEnumerable<string> FilesIn(string folder) =>
        Directory.EnumerateFiles(Path.Combine(Repository.Root, folder), "*.md", SearchOption.AllDirectories);

    [GeneratedRegex(@"^(?<indent> *)```(?<language>\w*)( source=(?<source>\S+))?(?<output> output)?")]
    private static partial Regex Fence();

    [GeneratedRegex(@"^<!-- run: (?<name>\w+) -->$")]
    private static partial Regex RunStart();

    [GeneratedRegex("^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlocks();

    [GeneratedRegex(@"\[(?<text>[^\]]+)\]\((?<target>[^)\s]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"[^\w\s-]")]
    private static partial Regex Punctuation();
}

/// <summary>A fenced code block. <paramref name="Place"/> is its page and line number, for failure messages.</summary>
internal sealed record CodeBlock(string Place, string Language, int Indent, List<string> Lines)
{
    /// <summary>The file that the block was copied from, given as <c>source=PATH</c> after the language; otherwise empty.</summary>
    public string Source { get; init; } = "";

    /// <summary>Whether the word <c>output</c> follows the language, so that the page's commands must print the lines shown.</summary>
    public bool IsCheckedOutput { get; init; }

    /// <summary>Blocks with the same value run together: the page's name, and <c>#NAME</c> after a comment <c>run: NAME</c>.</summary>
    public string Run { get; init; } = "";

    /// <summary>Whether the block is one of several files of a program. Its first line then has its name.</summary>
    public bool IsPartOfProject => Lines is [['/', '/', .., '.', 'c', 's'], ..];

    public string Text => string.Join('\n', Lines) + "\n";

    /// <summary>The shell lines. In a console block, lines without a prompt are output.</summary>
    public IEnumerable<string> Commands => Language switch
    {
        "sh" => Lines.Where(line => line.Length > 0),
        "console" => Lines.Where(line => line.StartsWith("$ ", StringComparison.Ordinal)).Select(line => line[2..]),
        _ => [],
    };

    public static IEnumerable<CodeBlock> In(params string[] languages) => All.Where(block => languages.Contains(block.Language));

    private static IReadOnlyList<CodeBlock> All => field ??= [.. Page.All.SelectMany(page => page.Blocks)];
}
