using Xunit.Sdk;

namespace ActorQuorum.Docs.Tests;

public sealed class TutorialTests
{
    private const int FaultySeats = 0;
    private const int WebProgram = 1;
    private const int Test = 2;
    private const int FixedSeats = 3;
    private const int Search = 4;

    private readonly List<string> _files =
        [.. new Page("docs/start/tutorial.md").Blocks.Where(block => block.IsPartOfProject).Select(block => block.Text)];

    [Fact]
    public void The_test_finds_the_bug_and_passes_after_the_fix()
    {
        Should.Throw<SingleException>(() => RunTest(FaultySeats)).Message.ShouldContain("""["bob", "ann"]""");
        RunTest(FixedSeats);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void The_search_finds_the_bug_and_passes_after_the_fix()
    {
        Should.Throw<Exception>(() => RunTest(FaultySeats, Search)).InnerException.ShouldBeOfType<SingleException>();
        RunTest(FixedSeats, Search);
    }

    private void RunTest(int seats, int test = Test) => ExampleTest.Run(_files[WebProgram], _files[seats], _files[test]);
}
