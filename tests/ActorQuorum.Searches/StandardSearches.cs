using System.Text.RegularExpressions;
using Xunit.Abstractions;

namespace ActorQuorum.Searches;

public sealed class StandardSearches(ITestOutputHelper output)
{
    /// <summary>The variable SEARCH_NAMES can have a pattern, to see what some searches reach alone.</summary>
    [Fact]
    public void All_pass()
    {
        var pattern = Environment.GetEnvironmentVariable("SEARCH_NAMES") ?? "";
        Search.RunAll(Search.Standard.Where(search => Regex.IsMatch(search.Name, pattern)), output.WriteLine).ShouldBeEmpty();
    }
}
