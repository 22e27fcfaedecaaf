using Xunit.Abstractions;

namespace ActorQuorum.Searches;

public sealed class StandardSearches(ITestOutputHelper output)
{
    [Fact]
    public void AllPass() => Search.RunAll(Search.Standard, output.WriteLine).ShouldBeEmpty();
}
