using Microsoft.CodeAnalysis;

namespace ActorQuorum.Docs.Tests;

/// <summary>Compiles each C# snippet in the docs, so that a reader can copy it into a file and run it.</summary>
public sealed class CSharpTests
{
    public static TheoryData<string> Places => [.. CodeBlock.In("csharp").Where(IsSelfContained).Select(block => block.Place)];

    public static TheoryData<string> CopiedPlaces =>
        [.. CodeBlock.In("csharp").Where(block => block.Source.Length > 0).Select(block => block.Place)];

    [Theory]
    [MemberData(nameof(CopiedPlaces))]
    public void A_copied_snippet_matches_its_source_file(string place)
    {
        var snippet = CodeBlock.In("csharp").Single(block => block.Place == place);
        Normalize(File.ReadLines(Path.Combine(Repository.Root, snippet.Source)))
            .ShouldContain(Normalize(snippet.Lines.SkipWhile(IsUsing)), Case.Sensitive, $"{place} differs from {snippet.Source}");

        static string Normalize(IEnumerable<string> lines) => string.Join('\n', lines.Select(line => line.Trim())).Trim();
    }

    [Theory]
    [MemberData(nameof(Places))]
    public void A_snippet_compiles(string place)
    {
        var code = CodeBlock.In("csharp").Single(block => block.Place == place).Text;
        Snippet.Compile(code, typeof(CSharpTests).Assembly).GetDiagnostics()
            .Where(problem => problem.Severity == DiagnosticSeverity.Error).Select(problem => problem.ToString()).ShouldBeEmpty(place);
    }

    /// <summary>A copied snippet without usings is only a fragment. It is compiled as part of its source file.</summary>
    internal static bool IsSelfContained(CodeBlock block) =>
        !block.IsPartOfProject && (block.Source.Length == 0 || IsUsing(block.Lines[0]));

    private static bool IsUsing(string line) => line.StartsWith("using ", StringComparison.Ordinal);
}
