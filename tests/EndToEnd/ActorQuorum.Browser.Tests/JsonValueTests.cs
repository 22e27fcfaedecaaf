using ActorQuorum.Stores;

namespace ActorQuorum.Browser.Tests;

[Collection(BrowserCollection.Name)]
public sealed class JsonValueTests(Browser browser) : IAsyncLifetime
{
    private WebCluster _cluster = null!;

    private QuorumStore Store => _cluster.Nodes.First().Store;

    public async Task InitializeAsync() => _cluster = await WebCluster.StartAsync(1);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [SkippableFact]
    public async Task Formatting_changes_only_white_space()
    {
        const string Stored = """{"z":12345678901234567890,"2":[1.10,-0,1E400,{ },[]],"1":"\u00e4 \"{,}\\","z":"<img src=x>"}""";
        var page = await OpenAsync(Stored);

        (await Formatted(page).TextContentAsync()).ShouldBe("""
            {
              "z": 12345678901234567890,
              "2": [
                1.10,
                -0,
                1E400,
                {},
                []
              ],
              "1": "\u00e4 \"{,}\\",
              "z": "<img src=x>"
            }
            """);
        (await page.Locator("main img").CountAsync()).ShouldBe(0);
        await Button(page, "As stored").ClickAsync();
        (await page.Locator("pre").TextContentAsync()).ShouldBe(Stored);
    }

    [SkippableFact]
    public async Task An_edit_keeps_the_bytes_that_the_user_did_not_change()
    {
        const string Stored = "\uFEFF{\"id\" :9007199254740993,\r\n\t\"a\":1,\"a\":2.0 }\r\n";
        var page = await OpenAsync(Stored);
        await Formatted(page).WaitForAsync();

        await Button(page, "Edit").ClickAsync();
        await page.GetByRole(AriaRole.Textbox).PressAsync("ControlOrMeta+End");
        await page.Keyboard.TypeAsync(" ");
        await Button(page, "Save").ClickAsync();

        await page.GetByText("2 times since it was created").WaitForAsync();
        (await Store.GetAsync("value"))!.Value.ToString().ShouldBe(Stored + " ");
    }

    [SkippableFact]
    public async Task Switching_the_view_of_a_conflicting_value_does_not_overwrite_it()
    {
        var page = await OpenAsync("mine");
        await Button(page, "Edit").ClickAsync();
        await Store.PutAsync("value", "[1]");
        await Button(page, "Save").ClickAsync();
        var dialog = page.GetByRole(AriaRole.Dialog);

        await dialog.GetByRole(AriaRole.Button, new() { Name = "As stored" }).ClickAsync();

        (await dialog.GetByRole(AriaRole.Alert).IsVisibleAsync()).ShouldBeTrue();
        (await Store.GetAsync("value"))!.Value.ToString().ShouldBe("[1]");
    }

    [SkippableFact]
    public async Task A_value_that_is_invalid_or_beyond_a_limit_is_shown_as_stored()
    {
        const string Shape = "JSON is formatted up to 32 levels and 10,000 lines.";
        (string Value, string? Note)[] cases =
        [
            ("""{"a":1,}""", null),
            (new string('[', 100_000) + new string(']', 100_000), Shape),
            ($"[{string.Join(',', new int[10_000])}]", Shape),
            ($"[\"{new string('x', 256 << 10)}\"]", "JSON is formatted up to 256 KiB."),
        ];
        var page = await OpenAsync("first");
        foreach (var (value, note) in cases)
        {
            await Store.PutAsync("value", value);
            await page.Locator("pre").GetByText(value[..8]).WaitForAsync();
            (await Button(page, "Formatted").CountAsync()).ShouldBe(0);
            (await page.GetByText("JSON is formatted").AllInnerTextsAsync()).SingleOrDefault().ShouldBe(note);
        }
    }

    private async Task<IPage> OpenAsync(string value)
    {
        await Store.PutAsync("value", value);
        return await browser.OpenAsync(_cluster.GetPageUrl("n1", "keys?key=value"));
    }

    private static ILocator Formatted(IPage page) => page.GetByLabel("Formatted JSON");

    private static ILocator Button(IPage page, string name) => page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });
}
