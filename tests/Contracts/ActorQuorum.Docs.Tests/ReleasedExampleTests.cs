using Microsoft.CodeAnalysis;

namespace ActorQuorum.Docs.Tests;

/// <summary>Compiles the C# examples of the last release's manual against the current libraries.</summary>
[Trait("Length", "medium")]
public sealed class ReleasedExampleTests : IAsyncLifetime, IDisposable
{
    private readonly ScratchFolder _folder = ScratchFolder.InTemp();

    private IEnumerable<List<CodeBlock>> ExamplesByPage => Directory.EnumerateFiles(_folder.Path, "*.md", SearchOption.AllDirectories)
        .Select(file => new Page(file).Blocks.Where(block => block.Language == "csharp").ToList());

    public Task InitializeAsync() => Release.Last.ExtractAsync(_folder.Path, ":(glob)**/*.md");

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _folder.Dispose();

    /// <summary>A fragment of a sample is left out, because the end-to-end tests build the whole sample.</summary>
    [Fact]
    public void Each_single_file_compiles()
    {
        var examples = ExamplesByPage.SelectMany(blocks => blocks).Where(CSharpTests.IsSelfContained).ToList();

        var errors =
            from example in examples
            from problem in Snippet.Compile(example.Text, typeof(ReleasedExampleTests).Assembly).GetDiagnostics()
            where problem.Severity == DiagnosticSeverity.Error
            select $"{example.Place}: {problem}";

        examples.ShouldNotBeEmpty();
        errors.ShouldBeEmpty();
    }

    /// <summary>Such a page shows one web application with its other files. If it shows a file twice, the last version counts.</summary>
    [Fact]
    public void Each_project_of_several_files_compiles()
    {
        var pages = ExamplesByPage.Where(blocks => blocks.Exists(block => block.IsPartOfProject)).ToList();

        pages.ShouldNotBeEmpty();
        foreach (var blocks in pages)
        {
            var program = blocks.First(block => block.Text.Contains("WebApplication.Create", StringComparison.Ordinal));
            var files = blocks.Where(block => block.IsPartOfProject && block != program).GroupBy(block => block.Lines[0]);
            ExampleTest.Compile([program.Text, .. files.Select(versions => versions.Last().Text)]);
        }
    }
}
