using Microsoft.CodeAnalysis;

namespace ActorQuorum.Docs.Tests;

/// <summary>Compiles each C# snippet in the docs, so that a reader can copy it into a file and run it.</summary>
[Trait("Issue", "16.8")]
[Trait("Issue", "18.6")]
public sealed class CSharpTests
{
    public static TheoryData<string> Places => [.. CodeBlock.In("csharp").Select(block => block.Place)];

    [Theory]
    [MemberData(nameof(Places))]
    public void A_snippet_compiles(string place)
    {
        var code = CodeBlock.In("csharp").Single(block => block.Place == place).Text;
        Snippet.Compile(code).GetDiagnostics()
            .Where(problem => problem.Severity == DiagnosticSeverity.Error).Select(problem => problem.ToString()).ShouldBeEmpty(place);
    }
}
