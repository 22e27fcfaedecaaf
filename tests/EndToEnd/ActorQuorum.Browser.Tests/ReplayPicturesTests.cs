using ActorQuorum.Cli.Simulations;

namespace ActorQuorum.Browser.Tests;

[Collection(BrowserCollection.Name)]
public sealed class ReplayPicturesTests(Browser browser)
{
    [SkippableFact]
    public async Task The_picture_of_the_replay_is_small()
    {
        await using var server = await ReplayServer.StartAsync(CancellationToken.None);
        var page = await browser.OpenAsync(server.Address + "#/replay?lesson=partition&at=681", context: Pictures.Context);
        await page.GetByText("Two of five nodes store the entry").WaitForAsync();
        await page.Locator(".stage .message").First.WaitForAsync();
        await Pictures.TakeAsync(page, "replay");
    }
}
