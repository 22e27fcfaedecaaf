using Xunit.Abstractions;

namespace ActorQuorum.Searches;

public sealed class StandardSearches(ITestOutputHelper output)
{
    [Fact]
    public void All_pass() => Search.RunAll(Search.Standard, output.WriteLine).ShouldBeEmpty();
}
