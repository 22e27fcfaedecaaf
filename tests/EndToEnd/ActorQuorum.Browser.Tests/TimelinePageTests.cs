using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Searches;

namespace ActorQuorum.Browser.Tests;

[Collection(BrowserCollection.Name)]
public sealed class TimelinePageTests(Browser browser)
{
    private const string Markup = "<img src=x>";

    [SkippableFact]
    public async Task A_failure_has_a_lane_for_each_node_and_program_and_a_link_to_its_fault()
    {
        var failure = Should.Throw<SimulationFailedException>(() => FaultSearch.Run((cluster, faults) =>
        {
            // The first start is killed before it sends its put.
            var starts = 0;
            cluster.StartProgram("shop", program => program.Store.PutAsync(Markup, $"{++starts}"));
            faults.Run();
            starts.ShouldBe(1, Markup);
        }, new() { Faults = SearchFaults.ProgramCrashes, Duration = TimeSpan.FromSeconds(1), SettleTime = default }));

        var page = await browser.OpenAsync(new Uri(failure.Message.Split("timeline: ")[1].Split('\n')[0].Trim()).AbsoluteUri);
        await page.Locator("ol a").ClickAsync();

        (await page.Locator(".names text").AllTextContentsAsync()).ShouldBe(["n1", "n2", "n3", "shop", "test"]);
        (await page.Locator(":target title").TextContentAsync()).ShouldStartWith("is killed");
        (await page.Locator(".call + text").First.TextContentAsync()).ShouldStartWith($"put '{Markup}' = '2'");
        (await page.Locator("img").CountAsync()).ShouldBe(0);
    }
}
