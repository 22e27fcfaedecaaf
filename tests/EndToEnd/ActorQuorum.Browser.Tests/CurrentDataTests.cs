using ActorQuorum.Locks;
using ActorQuorum.Stores;
using static ActorQuorum.Browser.Tests.Locators;

namespace ActorQuorum.Browser.Tests;

/// <summary>The page never shows stale or partial data as current or complete.</summary>
[Collection(BrowserCollection.Name)]
public sealed class CurrentDataTests(Browser browser) : IAsyncLifetime
{
    private WebCluster _cluster = null!;

    private QuorumStore Store => _cluster.Nodes.First().Store;

    public async Task InitializeAsync() => _cluster = await WebCluster.StartAsync(1);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [SkippableFact]
    public async Task A_list_whose_filter_has_a_slash_follows_changes()
    {
        await Store.PutAsync("app/config/payments", "first");
        var page = await OpenAsync("keys");
        await page.GetByLabel("Show keys that begin with").FillAsync("app/config/pay");
        var row = Row(page, "app/config/payments");
        await row.GetByText("first").WaitForAsync();

        await Store.PutAsync("app/config/payments", "second");
        await row.GetByText("second").WaitForAsync();
        await Store.DeleteAsync("app/config/payments");
        await page.Locator("tr[data-key]").WaitUntilGoneAsync();
    }

    [SkippableFact]
    public async Task The_panel_follows_a_key_beyond_the_first_page()
    {
        await PutManyAsync(201, "first");
        var page = await OpenAsync("keys?key=k200");
        await page.Locator("pre").GetByText("first").WaitForAsync();
        await Store.PutAsync("k200", "second");
        await page.Locator("pre").GetByText("second").WaitForAsync();
        await Store.DeleteAsync("k200");
        await page.GetByText("This key does not exist.").WaitForAsync();
    }

    [SkippableFact]
    public async Task The_history_includes_the_versions_that_were_written_while_the_tab_was_hidden()
    {
        await Store.PutAsync("color", "v1");
        await Store.PutAsync("color", "v2");
        var page = await OpenAsync("keys?key=color");
        await page.GetByText("History").ClickAsync();
        await page.Locator(".versions").GetByText("v1").WaitForAsync();

        await SetHiddenAsync(page, true);
        foreach (var value in (string[])["v3", "v4", "v5"]) await Store.PutAsync("color", value);
        await SetHiddenAsync(page, false);

        await Assertions.Expect(page.Locator(".versions summary bdi")).ToHaveTextAsync(
            ["v4", "v3", "v2", "v1"], new() { Timeout = (float)Eventually.Deadline.TotalMilliseconds });
    }

    [SkippableFact]
    public async Task A_long_list_says_so_and_can_be_paged_in_both_directions()
    {
        await PutManyAsync(401, "value");
        var page = await OpenAsync("keys");
        await page.GetByText("401 keys, on several pages").WaitForAsync();
        (string Link, string Key)[] steps = [("Next", "k200"), ("Next", "k400"), ("Previous", "k200"), ("Previous", "k000")];
        foreach (var (link, key) in steps)
        {
            await Link(page, $"{link} page").ClickAsync();
            await Row(page, key).WaitForAsync();
        }
    }

    [SkippableFact]
    public async Task A_value_that_was_not_read_does_not_look_empty()
    {
        await PutManyAsync(200, new string('x', 8192));
        await Row(await OpenAsync("keys"), "k199").GetByText("Open the key to read its value").WaitForAsync();
    }

    [SkippableFact]
    public async Task Locks_are_listed_behind_many_leases_and_a_service_registration_is_not_one()
    {
        for (var id = 1; id <= 201; id++) await _cluster.PostAsync("n1", "v3/lease/grant", $$"""{"ID":{{id}},"TTL":600}""");
        await _cluster.PostAsync("n1", "v3/kv/put", $$"""{"key":"{{Convert.ToBase64String("services/shop/1"u8)}}","lease":1}""");
        await using var locks = new QuorumLocks(Store, new() { Holder = "worker 1" });
        await using var held = await locks.AcquireAsync("report");

        var page = await OpenAsync("leases");
        await page.Locator("tr[data-lock='report']").GetByText("worker 1").WaitForAsync();
        (await page.Locator("tr[data-lock]").CountAsync()).ShouldBe(1);
        await Link(page, "Next page").ClickAsync();
        await page.GetByText("These are leases 201 to 202 of 202.").WaitForAsync();
    }

    [SkippableFact]
    public async Task A_lock_beyond_the_first_hundred_can_be_searched()
    {
        await using var locks = new QuorumLocks(Store);
        for (var i = 0; i <= 100; i++) await locks.AcquireAsync($"lock{i:D3}");
        var page = await OpenAsync("leases");
        await page.GetByText("These are the first 100 of 101 locks.").WaitForAsync();
        await page.GetByLabel("Show locks that begin with").FillAsync("lock1");
        await page.Locator("tr[data-lock='lock100']").WaitForAsync();
    }

    [SkippableTheory]
    [InlineData(390)]
    [InlineData(1280)]
    public async Task Long_values_and_names_do_not_widen_the_page(int width)
    {
        var text = new string('x', 150);
        await Store.PutAsync(text, text + 1);
        await Store.PutAsync(text, text + 2);
        await TestEvents.StoreAsync(Store, TestEvents.Record(text, 1, null, "event"));
        var page = await OpenAsync($"keys?key={text}");
        await page.SetViewportSizeAsync(width, 800);
        await page.GetByText("History").ClickAsync();
        await page.Locator(".versions summary").WaitForAsync();
        await ShouldFitAsync();

        await page.GotoAsync(_cluster.GetPageUrl("n1", $"journal?id={text}"));
        await page.GetByText("event", new() { Exact = true }).WaitForAsync();
        await ShouldFitAsync();

        async Task ShouldFitAsync() =>
            (await page.EvaluateAsync<int>("document.documentElement.scrollWidth")).ShouldBeLessThanOrEqualTo(width);
    }

    private static async Task SetHiddenAsync(IPage page, bool isHidden) => await page.EvaluateAsync(
        """
        value => {
          Object.defineProperty(document, 'hidden', {value, configurable: true});
          document.dispatchEvent(new Event('visibilitychange'));
        }
        """,
        isHidden);

    private Task<long[]> PutManyAsync(int count, string value) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(i => Store.PutAsync($"k{i:D3}", value)));

    private Task<IPage> OpenAsync(string route) => browser.OpenAsync(_cluster.GetPageUrl("n1", route));
}
