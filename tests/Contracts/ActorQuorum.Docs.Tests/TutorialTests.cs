using Xunit.Sdk;

namespace ActorQuorum.Docs.Tests;

public sealed class TutorialTests
{
    private const int FaultySeats = 0;
    private const int WebProgram = 1;
    private const int Test = 2;
    private const int FixedSeats = 3;
    private const int Search = 4;

    private static readonly Page s_page = new("docs/start/tutorial.md");

    private readonly List<string> _files = [.. s_page.Blocks.Where(block => block.IsPartOfProject).Select(block => block.Text)];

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
        // The tests share their working directory, so the examples name the file by its full path.
        using var folder = new ScratchFolder();
        var settings = Path.Combine(folder.Path, "cluster.conf");
        File.WriteAllText(settings, s_page.Blocks.Single(block => block.Language == "hocon").Text);
        foreach (var file in new[] { WebProgram, Search }) _files[file] = _files[file].Replace("\"cluster.conf\"", $"@\"{settings}\"");

        Should.Throw<Exception>(() => RunTest(FaultySeats, Search)).InnerException.ShouldBeOfType<SingleException>();
        RunTest(FixedSeats, Search);
    }

    private void RunTest(int seats, int test = Test) => ExampleTest.Run(_files[WebProgram], _files[seats], _files[test]);
}
