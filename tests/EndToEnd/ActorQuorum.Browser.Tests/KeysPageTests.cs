using ActorQuorum.Locks;
using ActorQuorum.Stores;
using static ActorQuorum.Browser.Tests.Locators;

namespace ActorQuorum.Browser.Tests;

/// <summary>Tests the keys page and the locks and leases page.</summary>
[Collection(BrowserCollection.Name)]
public sealed class KeysPageTests(Browser browser) : IAsyncLifetime
{
    private WebCluster _cluster = null!;

    private QuorumStore Store => _cluster.Nodes.First().Store;

    public async Task InitializeAsync() => _cluster = await WebCluster.StartAsync(1);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [SkippableFact]
    public async Task An_operator_edits_a_key_and_sees_changes_from_other_clients()
    {
        await Store.PutAsync("app/color", "red");
        var page = await OpenAsync("keys");
        await Link(page, "app/").ClickAsync();
        await Link(page, "color").ClickAsync();
        await EditAsync(page, "green");
        await Row(page, "app/color").GetByText("green").WaitForAsync();
        (await Store.GetAsync("app/color"))!.Value.ToString().ShouldBe("green");

        await Store.PutAsync("app/color", "blue");
        await Store.PutAsync("app/size", "7");
        await Row(page, "app/color").GetByText("blue").WaitForAsync();
        await Row(page, "app/size").GetByText("7").WaitForAsync();
        await page.GetByText("History").ClickAsync();
        await page.Locator(".versions").GetByText("Revision 2", new() { Exact = true }).WaitForAsync();
    }

    [SkippableFact]
    public async Task An_edit_never_silently_overwrites_a_concurrent_change()
    {
        await Store.PutAsync("color", "red");
        var page = await OpenAsync("keys?key=color");
        await Button(page, "Edit").ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByLabel("Value").FillAsync("green");
        await Store.PutAsync("color", "blue");
        await Button(page, "Save").ClickAsync();

        await page.GetByText("Someone else has changed this key").WaitForAsync();
        await page.GetByRole(AriaRole.Dialog).GetByText("blue").WaitForAsync();
        (await Store.GetAsync("color"))!.Value.ToString().ShouldBe("blue");

        await page.GetByLabel("Replace what is stored").CheckAsync();
        await Button(page, "Save").ClickAsync();
        await Row(page, "color").GetByText("green").WaitForAsync();
    }

    [SkippableFact]
    public async Task Markup_in_a_key_is_rendered_as_text()
    {
        const string Markup = "<img src=x onerror=document.title='bad'>";
        await Store.PutAsync(Markup, Markup);
        var page = await OpenAsync("keys");
        await Link(page, Markup).ClickAsync();
        await page.Locator("pre").GetByText(Markup).WaitForAsync();
        (await page.Locator("main img").CountAsync()).ShouldBe(0);
        (await page.TitleAsync()).ShouldNotBe("bad");
    }

    [SkippableFact]
    public async Task A_lock_is_shown_with_its_holder_and_can_be_revoked()
    {
        await using var first = new QuorumLocks(Store, new() { Holder = "worker 1" });
        await using var second = new QuorumLocks(Store, new() { Holder = "worker 2" });
        await using var firstLock = await first.AcquireAsync("nightly-report");
        var waiting = second.AcquireAsync("nightly-report");

        var page = await OpenAsync("leases");
        var row = page.Locator("tr[data-lock='nightly-report']");
        await row.GetByText("worker 1").WaitForAsync();
        await row.GetByText("1", new() { Exact = true }).ClickAsync();
        await row.GetByText("worker 2").WaitForAsync();

        await row.GetByRole(AriaRole.Button).ClickAsync();
        await Button(page, "Revoke the lock").ClickAsync();
        await using var next = await waiting;
        await row.GetByText("nobody").WaitForAsync();
        await row.GetByText("worker 2").WaitForAsync();
    }

    [SkippableTheory]
    [InlineData(1)]
    [InlineData(25)]
    public async Task Older_data_below_the_name_of_a_lock_is_neither_holder_nor_waiter(int keys)
    {
        for (var i = 0; i < keys; i++) await Store.PutAsync($"orders/{i}", "data");
        await using var locks = new QuorumLocks(Store, new() { Holder = "worker 1" });
        await using var held = await locks.AcquireAsync("orders");

        var row = (await OpenAsync("leases")).Locator("tr[data-lock='orders']");

        (await row.Locator("td").First.InnerTextAsync()).ShouldContain("worker 1");
        (await row.Locator("td").Nth(2).InnerTextAsync()).ShouldContain("nobody");
    }

    private Task<IPage> OpenAsync(string route) => browser.OpenAsync(_cluster.GetPageUrl("n1", route));

    private static async Task EditAsync(IPage page, string value)
    {
        await Button(page, "Edit").ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByLabel("Value").FillAsync(value);
        await Button(page, "Save").ClickAsync();
    }
}
