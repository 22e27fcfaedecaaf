using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Xunit.Sdk;

namespace ActorQuorum.Docs.Tests;

public sealed class TutorialTests
{
    private const int FaultySeats = 0;
    private const int WebProgram = 1;
    private const int Test = 2;
    private const int FixedSeats = 3;

    private readonly List<string> _files =
        [.. new Page("docs/start/tutorial.md").Blocks.Where(block => block.IsPartOfProject).Select(block => block.Text)];

    [Fact]
    public void The_test_finds_the_bug_and_passes_after_the_fix()
    {
        Should.Throw<SingleException>(() => RunTest(FaultySeats)).Message.ShouldContain("""["bob", "ann"]""");
        RunTest(FixedSeats);
    }

    private void RunTest(int seats)
    {
        var program = Snippet.Compile(_files[WebProgram]);
        var options = (CSharpParseOptions)program.SyntaxTrees.First().Options;
        using var compiled = new MemoryStream();
        program.AddSyntaxTrees(new[] { seats, Test }.Select(file => CSharpSyntaxTree.ParseText(_files[file], options))).Emit(compiled)
            .Diagnostics.Where(problem => problem.Severity == DiagnosticSeverity.Error).ShouldBeEmpty();
        var tests = Assembly.Load(compiled.ToArray()).CreateInstance("SeatTests")!;
        tests.GetType().GetMethod("A_seat_is_sold_once")!.CreateDelegate<Action>(tests)();
    }
}
