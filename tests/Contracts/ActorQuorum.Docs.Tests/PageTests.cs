namespace ActorQuorum.Docs.Tests;

public sealed class PageTests
{
    [Fact]
    public void Every_code_block_specifies_its_language() =>
        Page.All.SelectMany(page => page.Blocks).Where(block => block.Language.Length == 0).Select(block => block.Place).ShouldBeEmpty();
}
