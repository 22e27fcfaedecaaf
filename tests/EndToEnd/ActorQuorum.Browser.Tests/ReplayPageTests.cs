using System.Text.RegularExpressions;
using ActorQuorum.Cli.Simulations;

namespace ActorQuorum.Browser.Tests;

/// <summary>The simulator in the browser.</summary>
[Collection(BrowserCollection.Name)]
public sealed partial class ReplayPageTests(Browser browser)
{
    private const string Run = "#/replay?seed=4&nodes=3&duration=2&faults=none";

    [SkippableFact]
    public async Task A_link_shows_the_same_moment_of_the_same_run()
    {
        await using var server = await ReplayServer.StartAsync(CancellationToken.None);
        var page = await browser.OpenAsync(server.Address + Run);
        await page.GetByText("All guarantees hold").WaitForAsync();
        await page.Keyboard.PressAsync("Shift+ArrowRight");
        await Newest(page).GetByText("leads term").WaitForAsync();
        await page.WaitForURLAsync(Moment());

        var secondPage = await browser.OpenAsync(page.Url);
        await Newest(secondPage).GetByText("leads term").WaitForAsync();
        (await Newest(secondPage).TextContentAsync()).ShouldBe(await Newest(page).TextContentAsync());
        (await secondPage.Locator(".stage .leader .name").TextContentAsync())
            .ShouldBe(await page.Locator(".stage .leader .name").TextContentAsync());
    }

    [SkippableFact]
    public async Task A_message_to_a_node_that_never_started_is_not_drawn()
    {
        const string Recording = """
            {"end":1000000,"marks":[],"slices":[{"at":0,"events":[
            {"at":5,"is":"send","id":1,"from":"n1","to":"n2","due":900000,"message":{"kind":"TimeoutNow"}},
            {"at":6,"is":"send","id":2,"from":"n1","to":"n3","due":900000,"message":{"kind":"TimeoutNow"}}],
            "state":{"nodes":[{"name":"n1","term":0,"start":0,"terms":[]},{"name":"n2","term":0,"start":0,"terms":[]}],"cuts":[]}}]}
            """;
        await using var server = await ReplayServer.StartAsync(CancellationToken.None);
        var page = await browser.OpenAsync(server.Address + Run + "&at=0.1", page =>
            page.RouteAsync(
                "**/simulator/run?*", route => route.FulfillAsync(new() { ContentType = "application/json", Body = Recording })));
        await page.Locator(".stage .message").WaitForAsync();
    }

    [SkippableFact]
    public async Task A_node_plays_the_lessons_and_shows_the_command_for_running_a_seed()
    {
        await using var cluster = await WebCluster.StartAsync(1);
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1", "replay?seed=7&nodes=3"));
        await page.GetByText("aq simulate --seed 7 --nodes 3 --view").WaitForAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "The leader crashes" }).ClickAsync();
        await page.GetByText("All nodes have the same log").WaitForAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Play" }).ClickAsync();
        await page.GetByText("The new entry is on its way").WaitForAsync();
    }

    [SkippableFact]
    public async Task Play_does_not_move_back_when_the_frame_began_before_the_click()
    {
        await using var cluster = await WebCluster.StartAsync(1);
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1"));
        var time = await page.EvaluateAsync<double>("""
            async () => {
              const {createPlayer} = await import('./replay/player.js');
              const player = createPlayer({begin: 0, end: 9000, events: [], lines: [], messages: []}, () => true, () => false);
              let drawFrame;
              window.requestAnimationFrame = callback => (drawFrame = callback, 1);
              const frameBegan = performance.now() - 10;
              player.seek(5000);
              player.play();
              drawFrame(frameBegan);
              return player.time;
            }
            """);
        time.ShouldBe(5000);
    }

    [SkippableFact]
    public async Task With_reduced_motion_states_change_but_messages_are_not_animated()
    {
        await using var server = await ReplayServer.StartAsync(CancellationToken.None);
        var page = await browser.OpenAsync(server.Address + Run, context: new() { ReducedMotion = ReducedMotion.Reduce });
        await page.GetByText("All guarantees hold").WaitForAsync();
        await page.Keyboard.PressAsync("End");
        await page.Locator(".stage .leader").WaitForAsync();
        (await page.Locator(".stage .message").CountAsync()).ShouldBe(0);
    }

    [SkippableFact]
    public async Task The_timeline_slider_can_be_moved_with_the_keyboard()
    {
        await using var server = await ReplayServer.StartAsync(CancellationToken.None);
        var page = await browser.OpenAsync(server.Address + "#/replay?seed=4&nodes=3&duration=9&faults=none");
        await page.GetByLabel("Start of the visible range").PressAsync("End");
        await page.WaitForURLAsync(Part());
    }

    [SkippableFact]
    public async Task A_partition_involving_a_node_that_never_started_is_not_drawn()
    {
        const string Recording = """
            {"end":1000000,"marks":[],"slices":[{"at":0,"events":[{"at":5,"is":"say","text":"A text of the run"}],
            "state":{"nodes":[{"name":"n1","term":0,"start":0,"terms":[]},{"name":"n2","term":0,"start":0,"terms":[]}],
            "cuts":[["n1","n2"],["n1","n3"]]}}]}
            """;
        await using var server = await ReplayServer.StartAsync(CancellationToken.None);
        var page = await browser.OpenAsync(server.Address + Run, page =>
            page.RouteAsync(
                "**/simulator/run?*", route => route.FulfillAsync(new() { ContentType = "application/json", Body = Recording })));
        await page.GetByText("A text of the run").WaitForAsync();
        (await page.Locator(".cuts line").CountAsync()).ShouldBe(1);
    }

    [SkippableFact]
    public async Task Invalid_options_in_the_URL_are_explained()
    {
        await using var server = await ReplayServer.StartAsync(CancellationToken.None);
        var page = await browser.OpenAsync(server.Address + "#/replay?seed=4&faults=earthquake");
        await page.GetByText("there is no fault 'earthquake'").WaitForAsync();
    }

    [GeneratedRegex("at=[0-9.]+")]
    private static partial Regex Moment();

    [GeneratedRegex("from=[1-9]")]
    private static partial Regex Part();

    private static ILocator Newest(IPage page) => page.Locator(".history [aria-current]");
}
