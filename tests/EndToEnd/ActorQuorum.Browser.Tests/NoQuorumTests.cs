namespace ActorQuorum.Browser.Tests;

[Collection(BrowserCollection.Name)]
public sealed class NoQuorumTests(Browser browser)
{
    [SkippableFact]
    public async Task Every_action_that_needs_a_quorum_is_disabled_until_it_returns()
    {
        await using var cluster = await WebCluster.StartAsync(2);
        var store = cluster.Nodes.First().Store;
        await store.PutAsync("color", "red");
        await store.PutAsync("color", "blue");
        await using var locks = new Locks.QuorumLocks(store, new() { TimeToLive = TimeSpan.FromMinutes(10) });
        await using var held = await locks.AcquireAsync("report");
        var leases = await browser.OpenAsync(cluster.GetPageUrl("n1", "leases"));
        await Buttons(leases, "Revoke", isDisabled: false).Nth(1).WaitForAsync();

        await cluster.StopAsync("n2");
        var overview = await browser.OpenAsync(cluster.GetPageUrl("n1"));
        await ClusterPageTests.WaitForHeadingAsync(overview, "No quorum");
        await overview.GetByText("n1 has no connection to n2").WaitForAsync();
        await overview.GetByText("Changes need a quorum with a leader.").WaitForAsync();
        (await overview.Locator("main button:enabled").AllInnerTextsAsync()).ShouldBe(["Save a snapshot"]);
        var advice = await overview.Locator(".health").InnerTextAsync();
        advice.ShouldContain("resumes automatically");
        advice.ShouldNotMatch("`|recover|new cluster");

        var keys = await browser.OpenAsync(cluster.GetPageUrl("n1", "keys?key=color"));
        await keys.GetByText("is read-only").WaitForAsync();
        await keys.GetByText("History").ClickAsync();
        await keys.Locator(".versions summary").ClickAsync();
        (IPage Page, string Name)[] actions =
        [
            (overview, "Remove"), (overview, "Add a member"), (overview, "Compact"),
            (keys, "New key"), (keys, "Edit"), (keys, "Delete"), (keys, "Restore this value"), (leases, "Revoke"),
        ];
        await WaitForAllAsync(isDisabled: true);

        await cluster.StartAsync("n2");
        await WaitForAllAsync(isDisabled: false);

        async Task WaitForAllAsync(bool isDisabled)
        {
            foreach (var (page, name) in actions)
            {
                await Buttons(page, name, isDisabled).First.WaitForAsync();
                await Buttons(page, name, !isDisabled).First.WaitForAsync(new() { State = WaitForSelectorState.Detached });
            }
        }
    }

    private static ILocator Buttons(IPage page, string name, bool isDisabled) =>
        page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true, Disabled = isDisabled });
}
