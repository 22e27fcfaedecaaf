namespace ActorQuorum.Docs.Tests;

public sealed class PageTests
{
    public static TheoryData<string> Documentation =>
        [.. Page.All.Select(page => page.Name).Where(name => name.StartsWith("docs/", StringComparison.Ordinal))];

    [Theory]
    [MemberData(nameof(Documentation))]
    public void A_page_starts_with_its_audience(string name)
    {
        var firstParagraph = new Page(name).Prose.Split("\n\n")[1];
        firstParagraph.ShouldMatch(@"^This (page|guide)\b.*\bfor\b", name);
    }

    [Fact]
    public void The_README_is_short() => File.ReadLines(new Page("README.md").FullPath).Count().ShouldBeLessThan(130);

    [Fact]
    public void Every_code_block_specifies_its_language() =>
        Page.All.SelectMany(page => page.Blocks).Where(block => block.Language.Length == 0).Select(block => block.Place).ShouldBeEmpty();
}
