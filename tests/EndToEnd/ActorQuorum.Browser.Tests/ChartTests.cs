using System.Text.Json;
using System.Text.Json.Serialization;
using ActorQuorum.Server.Dashboard;

namespace ActorQuorum.Browser.Tests;

[Collection(BrowserCollection.Name)]
public sealed class ChartTests(Browser browser)
{
    private static readonly JsonSerializerOptions s_wire = new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault };

    [SkippableFact]
    public async Task A_page_shows_what_happened_before_it_was_opened_and_then_keeps_up()
    {
        var time = new ManualTime();
        await using var cluster = await WebCluster.StartAsync(1, time);
        var store = cluster.Nodes.Single().Store;
        await WaitForSampleAsync();
        await AddKeyAsync("a");
        await AddKeyAsync("b");

        var page = await browser.OpenAsync(cluster.GetPageUrl("n1"));
        await Chart(page, "Keys").GetByText("2 keys").First.WaitForAsync();
        await page.GetByText("This node has samples of the last 20 s.").WaitForAsync();
        await Chart(page, "Keys").GetByText("2 min ago").WaitForAsync();
        (await Chart(page, "Latency (p99)").InnerTextAsync()).ShouldMatch(@"write: [\d.]+ m?s");
        await Plot(page, "Keys").PressAsync("Home");
        (await Plot(page, "Keys").GetAttributeAsync("aria-valuetext")).ShouldStartWith("1 key, at ");

        await AddKeyAsync("c");
        await Eventually.ShouldBeAsync(
            async () =>
            {
                // The overviews wait on the same clock.
                if (time.Waiting.Contains(TimeSpan.FromSeconds(1))) time.Advance(TimeSpan.FromSeconds(1));
                return await Plot(page, "Keys").GetAttributeAsync("aria-valuemax") != "1";
            },
            "the page has another sample");
        await Plot(page, "Keys").PressAsync("ArrowRight");
        await Plot(page, "Keys").PressAsync("ArrowRight");
        (await Plot(page, "Keys").GetAttributeAsync("aria-valuetext")).ShouldStartWith("3 keys, at ");

        async Task AddKeyAsync(string key)
        {
            await store.PutAsync(key, "");
            time.Advance(ClusterHistory.Period);
            await WaitForSampleAsync();
        }

        Task WaitForSampleAsync() => Eventually.ShouldBeAsync(() => time.Waiting.Contains(ClusterHistory.Period), "the recorder waits");
    }

    [SkippableFact]
    public async Task A_node_without_samples_says_so()
    {
        await using var cluster = await WebCluster.StartAsync(1, new ManualTime());
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1"));
        await page.GetByText("This node has no samples yet.").WaitForAsync();
        (await page.GetByRole(AriaRole.Slider).CountAsync()).ShouldBe(0);
    }

    [SkippableFact]
    public async Task An_hour_with_a_pause_and_an_outage_has_gaps_and_fits_on_a_phone()
    {
        var history = Enumerable.Range(1, 360).Where(i => i is < 100 or > 130).Select(i => new
        {
            at_ms = $"{i * 10_000}",
            age_ms = $"{(360 - i) * 10_000}",
            requests_per_second = i == 200 ? (double?)null : i,
            store_size_bytes = $"{i << 14}",
            state_size_bytes = $"{i << 13}",
            keys = $"{i * 10}",
            leaderless = i is > 250 and <= 260,
            leader_changes = i is 261 or 300 ? 1 : 0,
        });
        var json = JsonSerializer.Serialize(new { result = new { headline = "Healthy", history } }, s_wire);
        await using var cluster = await WebCluster.StartAsync(1);
        var page = await browser.OpenAsync(
            cluster.GetPageUrl("n1"),
            page => page.RouteAsync(ClusterPageTests.Overview, route => route.FulfillAsync(new() { Body = json + "\n" })),
            new() { ViewportSize = new() { Width = 360, Height = 800 } });

        await Chart(page, "Keys").GetByText("60 min ago").WaitForAsync();
        (await CountPiecesAsync("Keys", ".line")).ShouldBe(2);
        (await CountPiecesAsync("Requests per second", ".line.series-0")).ShouldBe(3);
        (await CountPiecesAsync("Keys", ".outage")).ShouldBe(10);
        (await Plot(page, "Store size").GetAttributeAsync("aria-valuetext"))!.ShouldStartWith("all: 5.6 MiB, memory: 2.8 MiB");
        await Chart(page, "Leader changes").GetByText("2 changes in total").WaitForAsync();
        await Chart(page, "Latency (p99)").GetByText("write: no data").WaitForAsync();
        (await page.EvaluateAsync<int>("document.documentElement.scrollWidth")).ShouldBeLessThanOrEqualTo(360);

        // Pointing at one chart selects the same time in all.
        await Plot(page, "Keys").HoverAsync();
        (await Plot(page, "Requests per second").GetAttributeAsync("aria-valuetext"))!.ShouldMatch("^all: 1(79|8[01])/s, writes: no data");

        async Task<int> CountPiecesAsync(string title, string path) =>
            (await Plot(page, title).Locator(path).GetAttributeAsync("d"))!.Count(command => command == 'M');
    }

    private static ILocator Plot(IPage page, string title) => page.GetByRole(AriaRole.Slider, new() { Name = title, Exact = true });

    private static ILocator Chart(IPage page, string title) => page.GetByRole(AriaRole.Figure).Filter(new() { Has = Plot(page, title) });
}
