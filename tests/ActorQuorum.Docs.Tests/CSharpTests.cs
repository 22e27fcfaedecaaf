using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace ActorQuorum.Docs.Tests;

/// <summary>Compiles each C# snippet in the docs, so that a reader can copy it into a file and run it.</summary>
[Trait("Issue", "16.8")]
[Trait("Issue", "18.6")]
public sealed class CSharpTests
{
    /// <summary>The implicit usings of a new console project.</summary>
    private const string ImplicitUsings = """
        global using System; global using System.IO; global using System.Linq; global using System.Collections.Generic;
        global using System.Threading; global using System.Threading.Tasks;
        """;

    /// <summary>The additional implicit usings of a new web project.</summary>
    private const string WebUsings = """
        global using Microsoft.AspNetCore.Builder; global using Microsoft.AspNetCore.Hosting; global using Microsoft.AspNetCore.Http;
        global using Microsoft.Extensions.Configuration; global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting; global using Microsoft.Extensions.Logging;
        """;

    private static readonly MetadataReference[] s_references =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    /// <summary>A copied snippet without usings is only a fragment. It is compiled as part of its source file.</summary>
    public static TheoryData<string> Places =>
        [.. CodeBlock.In("csharp").Where(block => block.Source.Length == 0 || IsUsing(block.Lines[0])).Select(block => block.Place)];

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
        var usings = code.Contains("WebApplication.", StringComparison.Ordinal) ? ImplicitUsings + WebUsings : ImplicitUsings;
        var program = CSharpSyntaxTree.ParseText(code);
        var isProgram = program.GetRoot().ChildNodes().OfType<GlobalStatementSyntax>().Any();
        var options = new CSharpCompilationOptions(
            isProgram ? OutputKind.ConsoleApplication : OutputKind.DynamicallyLinkedLibrary,
            nullableContextOptions: NullableContextOptions.Enable);
        CSharpCompilation.Create("Snippet", [CSharpSyntaxTree.ParseText(usings), program], s_references, options).GetDiagnostics()
            .Where(problem => problem.Severity == DiagnosticSeverity.Error).Select(problem => problem.ToString()).ShouldBeEmpty(place);
    }

    private static bool IsUsing(string line) => line.StartsWith("using ", StringComparison.Ordinal);
}
