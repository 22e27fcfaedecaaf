using ActorQuorum.Journals;

namespace ActorQuorum.Browser.Tests;

[Collection(BrowserCollection.Name)]
public sealed class JournalPageTests(Browser browser)
{
    [SkippableFact]
    public async Task The_events_of_a_tag_and_of_an_id_are_paged_followed_and_shown_as_text()
    {
        await using var cluster = await WebCluster.StartAsync(1);
        var (store, id) = (cluster.Nodes.First().Store, $"<img src=x>{new string('x', 60)}");
        await TestEvents.StoreAsync(store, [
            .. Enumerable.Range(0, 10).Select(i => TestEvents.Record(id, 1 + (4 * i), "red", "a", "b", "c", "<img src=x>")),
            TestEvents.Record("other", 1, null, ""),
        ]);
        var offsets = await new JournalQueries(store, TestEvents.Keys, isLive: false).ByTagAsync("red", 0).SelectMany(found => found)
            .Select(found => $"{found.Offset}").Reverse().ToArrayAsync();
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1", "journal"));
        await page.GetByRole(AriaRole.Row, new() { Name = $"{id} 40 10 0" }).WaitForAsync();

        await ClickAsync(AriaRole.Link, "red");
        await ShouldListAsync(offsets[..30]);
        await ClickAsync(AriaRole.Button, "Older");
        await ShouldListAsync(offsets[30..]);
        await ClickAsync(AriaRole.Link, id);
        await ShouldListAsync(Enumerable.Range(11, 30).Reverse().Select(number => $"{number}"));

        await TestEvents.StoreAsync(store, TestEvents.Record(id, 41, null, """{"new":1}"""));
        await page.GetByText("""{"new":1}""").ClickAsync();
        (await page.GetByLabel("Formatted JSON").TextContentAsync()).ShouldBe("{\n  \"new\": 1\n}");
        (await page.Locator("main img").CountAsync()).ShouldBe(0);
        await ClickAsync(AriaRole.Button, "Measure the size");
        await page.GetByText("KiB. Snapshots: 0 B.").WaitForAsync();

        Task ClickAsync(AriaRole role, string name) => page.GetByRole(role, new() { Name = name, Exact = true }).First.ClickAsync();

        Task ShouldListAsync(IEnumerable<string> positions) =>
            Assertions.Expect(page.Locator("td:first-child")).ToHaveTextAsync(positions, new() { Timeout = 60_000 });
    }

    /// <summary>The fourth page's read of 64 index keys ends inside the first write, whose key order is not its offset order.</summary>
    [SkippableFact]
    public async Task Paging_lists_every_event_although_a_read_of_the_index_ends_inside_a_revision()
    {
        await using var cluster = await WebCluster.StartAsync(1);
        var store = cluster.Nodes.First().Store;
        await TestEvents.StoreAsync(store, [.. Enumerable.Range(0, 50).Select(i => TestEvents.Record($"{99 - i}", 1, null, "a"))]);
        for (var number = 1; number <= 20; number++) await TestEvents.StoreAsync(store, TestEvents.Record("single", number, null, "b"));
        await TestEvents.StoreAsync(store, [.. Enumerable.Range(100, 91).Select(id => TestEvents.Record($"{id}", 1, null, "c"))]);
        var offsets = await new JournalQueries(store, TestEvents.Keys, isLive: false).ByTagAsync(null, 0).SelectMany(found => found)
            .Select(found => $"{found.Offset}").Reverse().ToArrayAsync();
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1", "journal"));

        foreach (var shown in offsets.Chunk(30))
        {
            await Assertions.Expect(page.Locator("tr:has(details) > td:first-child")).ToHaveTextAsync(shown, new() { Timeout = 60_000 });
            if (shown.Length == 30) await page.GetByRole(AriaRole.Button, new() { Name = "Older", Exact = true }).ClickAsync();
        }
    }
}
