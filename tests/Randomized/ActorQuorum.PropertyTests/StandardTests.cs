using Xunit.Abstractions;

namespace ActorQuorum.PropertyTests;

public sealed class StandardTests(ITestOutputHelper output)
{
    [Fact]
    public void AllPass() => SeededRun.RunAll(SeededRun.Standard, output.WriteLine).ShouldBeEmpty();
}
