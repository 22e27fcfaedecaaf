using ActorQuorum.Stores;
using static ActorQuorum.Browser.Tests.Locators;

namespace ActorQuorum.Browser.Tests;

/// <summary>No dialog loses text or overwrites a key unasked.</summary>
[Collection(BrowserCollection.Name)]
public sealed class DialogTests(Browser browser) : IAsyncLifetime
{
    private WebCluster _cluster = null!;

    private QuorumStore Store => _cluster.Nodes.First().Store;

    public async Task InitializeAsync() => _cluster = await WebCluster.StartAsync(1);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [SkippableFact]
    public async Task Pressing_Enter_twice_does_not_replace_an_existing_key()
    {
        await Store.PutAsync("color", "red");
        var page = await OpenAsync("keys");
        await Button(page, "New key").ClickAsync();
        await page.GetByLabel("Name").FillAsync("color");
        for (var attempt = 0; attempt < 2; attempt++)
        {
            await page.RunAndWaitForResponseAsync(
                () => page.GetByLabel("Name").PressAsync("Enter"),
                response => response.Request.PostData?.Contains("request_put") == true);
            (await Store.GetAsync("color"))!.Value.ToString().ShouldBe("red");
            await page.GetByText("This key already exists").WaitForAsync();
        }
    }

    [SkippableFact]
    public async Task Escape_closes_a_dialog_only_while_nothing_was_typed()
    {
        var page = await OpenAsync("keys");
        await Button(page, "New key").ClickAsync();
        await page.Keyboard.PressAsync("Escape");
        await page.Locator("dialog").WaitUntilGoneAsync();

        await Button(page, "New key").ClickAsync();
        await page.GetByLabel("Value").FillAsync("typed");
        await page.Keyboard.PressAsync("Escape");
        await page.Keyboard.PressAsync("Escape");
        await page.GetByText("Press Cancel to discard").WaitForAsync();
        (await page.GetByLabel("Value").InputValueAsync()).ShouldBe("typed");
    }

    [SkippableFact]
    public async Task Cancelling_a_save_that_hangs_says_that_it_may_take_effect()
    {
        await Store.PutAsync("color", "red");
        var page = await OpenAsync("keys?key=color");
        await Button(page, "Edit").ClickAsync();
        await page.RouteAsync("**/v3/kv/txn", _ => { });
        await Button(page, "Save").ClickAsync();
        await Button(page, "Cancel").ClickAsync();
        await page.GetByText("may still take effect").WaitForAsync();
        await Button(page, "Close anyway").ClickAsync();
        await page.Locator("dialog").WaitUntilGoneAsync();
    }

    [SkippableTheory]
    [InlineData("a\r\nb\nc", "a\nb\nc", "a\r\nb\nc")]
    [InlineData("a\r\nb\nc", "a\nb\nd", "a\nb\nd")]
    [InlineData("a\rb\rc", "a\nb\nd", "a\rb\rd")]
    public async Task Text_with_any_line_ends_is_edited_as_text(string stored, string typed, string saved)
    {
        await Store.PutAsync("text", stored);
        var page = await OpenAsync("keys?key=text");
        await Button(page, "Edit").ClickAsync();
        var editor = page.Locator("textarea");
        (await editor.InputValueAsync()).ShouldBe("a\nb\nc");
        await editor.FillAsync(typed);
        await Button(page, "Save").ClickAsync();
        await page.Locator("dialog").WaitUntilGoneAsync();
        (await Store.GetAsync("text"))!.Value.ToString().ShouldBe(saved);
    }

    [SkippableFact]
    public async Task The_focus_stays_in_the_panel_after_a_delete()
    {
        await Store.PutAsync("color", "red");
        var page = await OpenAsync("keys?key=color");
        await Button(page, "Delete").ClickAsync();
        await page.Locator("dialog .danger").ClickAsync();
        await page.GetByText("This key does not exist.").WaitForAsync();
        await page.Locator(".key h2:focus").WaitForAsync();
    }

    private Task<IPage> OpenAsync(string route) => browser.OpenAsync(_cluster.GetPageUrl("n1", route));
}
