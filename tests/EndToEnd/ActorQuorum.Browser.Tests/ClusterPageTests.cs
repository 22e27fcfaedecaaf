namespace ActorQuorum.Browser.Tests;

[Collection(BrowserCollection.Name)]
public sealed class ClusterPageTests(Browser browser)
{
    internal const string Overview = "**/v3/actorquorum/overview";
    private const int SilenceMilliseconds = 10_000;

    [SkippableFact]
    public async Task The_page_shows_the_new_leader_after_the_old_leader_stops()
    {
        await using var cluster = await WebCluster.StartAsync();
        var (first, follower) = (await cluster.LeaderAsync(), await cluster.FollowerAsync());
        var page = await browser.OpenAsync(cluster.GetPageUrl(follower));
        await WaitForHeadingAsync(page, "Healthy");
        await Row(page, first).GetByText("leader", new() { Exact = true }).WaitForAsync();
        var level = await Row(page, first).Locator("[data-label='Max. level']").InnerTextAsync();
        await page.GetByText($"feature level {level}", new() { Exact = true }).WaitForAsync();
        await page.GetByText("Cluster web", new() { Exact = true }).WaitForAsync();
        (await page.TitleAsync()).ShouldBe("web · ActorQuorum");
        foreach (var member in cluster.Members)
            (await Row(page, member.Name).Locator("dd").AllInnerTextsAsync()).ShouldBe([member.PeerAddress, member.ClientAddress]);
        (await Row(page, first).GetByRole(AriaRole.Link).GetAttributeAsync("href") + "#/").ShouldBe(cluster.GetPageUrl(first));

        await cluster.StopAsync(first);
        var second = await cluster.LeaderAsync();
        await Row(page, second).GetByText("leader", new() { Exact = true }).WaitForAsync();
        await Row(page, first).GetByText("unreachable").WaitForAsync();
        await page.GetByText($"{second} became leader: {first} was silent for").WaitForAsync();
        await WaitForHeadingAsync(page, "Working, but needs attention");

        await cluster.StartAsync(first);
        await WaitForHeadingAsync(page, "Healthy");
    }

    [SkippableFact]
    public async Task The_page_reconnects_when_its_node_restarts()
    {
        await using var cluster = await WebCluster.StartAsync(1);
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1"));
        await WaitForHeadingAsync(page, "Healthy");
        await cluster.StopAsync("n1");
        await WaitForHeadingAsync(page, "This node is not responding");
        (await page.Locator("main button:enabled").AllInnerTextsAsync()).ShouldBeEmpty();
        await cluster.StartAsync("n1");
        await WaitForHeadingAsync(page, "Healthy");
    }

    [SkippableFact]
    public async Task An_unresponsive_node_is_detected()
    {
        await using var cluster = await WebCluster.StartAsync(1);
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1"), async page =>
        {
            await page.Clock.InstallAsync();
            await page.RouteAsync(Overview, _ => Task.CompletedTask);
        });
        await page.GetByText("Connecting to the node").WaitForAsync();
        await page.Clock.FastForwardAsync(SilenceMilliseconds);
        await WaitForHeadingAsync(page, "This node is not responding");
        await page.UnrouteAsync(Overview);
        await WaitForHeadingAsync(page, "Healthy");
    }

    [SkippableFact]
    public async Task A_redirect_to_the_hosts_login_page_is_explained()
    {
        await using var cluster = await WebCluster.StartAsync(1);
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1"), page => page.RouteAsync(Overview, route =>
            route.FulfillAsync(new() { Status = 302, Headers = new Dictionary<string, string> { ["Location"] = "/login" } })));
        await page.GetByText("Your session has expired. Reload this page.").WaitForAsync();
    }

    [SkippableFact]
    public async Task An_operator_can_hand_over_leadership_and_sees_readable_errors()
    {
        await using var cluster = await WebCluster.StartAsync();
        var (first, follower) = (await cluster.LeaderAsync(), await cluster.FollowerAsync());
        var page = await browser.OpenAsync(cluster.GetPageUrl(first));
        await Row(page, follower).GetByRole(AriaRole.Button, new() { Name = "Make leader" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Transfer leadership" }).ClickAsync();
        await Row(page, follower).GetByText("leader", new() { Exact = true }).WaitForAsync();

        await page.GetByRole(AriaRole.Button, new() { Name = "Add a member" }).ClickAsync();
        await page.GetByLabel("Name").FillAsync("n1");
        await page.GetByLabel("Address for the other members").FillAsync("127.0.0.1:1");
        await page.GetByLabel("Address for clients").FillAsync("127.0.0.1:2");
        await page.GetByRole(AriaRole.Button, new() { Name = "Add", Exact = true }).ClickAsync();
        (await page.GetByRole(AriaRole.Alert).TextContentAsync()).ShouldStartWith("A member already has this name");
    }

    [SkippableFact]
    public async Task A_snapshot_is_saved_as_a_file()
    {
        await using var cluster = await WebCluster.StartAsync(1);
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1"));
        await page.GetByRole(AriaRole.Button, new() { Name = "Save a snapshot" }).ClickAsync();
        var file = await page.RunAndWaitForDownloadAsync(
            () => page.GetByRole(AriaRole.Button, new() { Name = "Save", Exact = true }).ClickAsync());
        file.SuggestedFilename.ShouldMatch(@"^n1-.*\.snap$");
        new FileInfo(await file.PathAsync()).Length.ShouldBeGreaterThan(0);
    }

    [SkippableFact]
    public async Task A_cluster_with_users_asks_for_a_name_and_a_password()
    {
        await using var cluster = await WebCluster.StartAsync(1);
        await cluster.EnableAuthenticationAsync();
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1"));
        await page.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();
        await WaitForHeadingAsync(page, "Log in to see this cluster");
        await page.GetByRole(AriaRole.Button, new() { Name = "Log in" }).ClickAsync();
        await page.GetByLabel("Name").FillAsync("root");
        await page.GetByLabel("Password").FillAsync("wrong");
        var logIn = page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Log in" });
        await logIn.ClickAsync();
        await page.GetByText("The name or the password is wrong.").WaitForAsync();
        await page.GetByLabel("Password").FillAsync("secret");
        await logIn.ClickAsync();
        await WaitForHeadingAsync(page, "Healthy");
    }

    [SkippableTheory]
    [InlineData("keys")]
    [InlineData("leases")]
    public async Task A_page_asks_for_a_login_only_once(string route)
    {
        await using var cluster = await WebCluster.StartAsync(1);
        await cluster.EnableAuthenticationAsync();
        var requests = 0;
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1", route), async page =>
        {
            await page.Clock.InstallAsync();
            page.Request += (_, request) => requests += request.Method == "POST" ? 1 : 0;
        });
        await page.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();
        await page.GetByText("This cluster requires a login.").WaitForAsync();

        var before = requests;
        await page.Clock.RunForAsync(60_000);
        requests.ShouldBe(before);
    }

    [SkippableFact]
    public async Task Markup_in_a_name_is_rendered_as_text()
    {
        const string Name = "<img src=x onerror=document.title='bad'>";
        await using var cluster = await WebCluster.StartAsync(1);
        var json = System.Text.Json.JsonSerializer.Serialize(new
        {
            result = new
            {
                health = "HEALTH_BAD",
                headline = Name,
                cluster_name = Name,
                members = new[] { new { id = "1", name = Name, peer = Name, client = Name, role = Name, version = Name, answers = true } },
            },
        });
        var page = await browser.OpenAsync(
            cluster.GetPageUrl("n1"), page => page.RouteAsync(Overview, route => route.FulfillAsync(new() { Body = json + "\n" })));
        await WaitForHeadingAsync(page, Name);
        (await page.Locator("main img").CountAsync()).ShouldBe(0);
        (await page.TitleAsync()).ShouldNotBe("bad");
    }

    internal static Task WaitForHeadingAsync(IPage page, string text) =>
        page.GetByRole(AriaRole.Heading, new() { Name = text, Exact = true, Level = 1 }).WaitForAsync();

    private static ILocator Row(IPage page, string member) => page.Locator($"tr[data-member='{member}']");
}
