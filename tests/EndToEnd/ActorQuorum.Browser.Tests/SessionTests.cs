using System.Net;
using System.Text.Json.Nodes;
using ActorQuorum.Locks;
using static ActorQuorum.Browser.Tests.Locators;

namespace ActorQuorum.Browser.Tests;

/// <summary>A login ends completely, and a user sees only what that user may read.</summary>
[Collection(BrowserCollection.Name)]
public sealed class SessionTests(Browser browser)
{
    private const string ReadSecret = """{"key":"c2VjcmV0"}""";

    /// <summary>The user ann may read the keys from rng/a up to rng/m.</summary>
    private static readonly (string, string)[] s_ann =
    [
        ("user/add", """{"name":"ann","password":"secret"}"""), ("role/add", """{"name":"some"}"""),
        ("role/grant", """{"name":"some","perm":{"key":"cm5nL2E=","range_end":"cm5nL20="}}"""),
        ("user/grant", """{"user":"ann","role":"some"}"""),
    ];

    [SkippableFact]
    public async Task Logging_out_ends_the_logins_on_all_members_pages_but_not_those_of_programs()
    {
        await using var cluster = await StartAsync(3);
        var program = await IssueTokenAsync(cluster);
        var (first, second) = (await OpenSecretAsync(cluster, "n1"), await OpenSecretAsync(cluster, "n2"));
        var token = await first.EvaluateAsync<string>("sessionStorage.getItem('actorquorum.token')");
        (await cluster.PostAsync("n3", "v3/kv/range", ReadSecret, token)).Status.ShouldBe(HttpStatusCode.OK);

        await Button(first, "Log out").ClickAsync();

        await second.GetByLabel("Password").WaitForAsync();
        await ShouldHaveForgottenAsync(first);
        await ShouldHaveForgottenAsync(second);
        foreach (var member in cluster.Members)
        {
            // A linearizable read makes the member apply the logout.
            (await cluster.PostAsync(member.Name, "v3/kv/range", ReadSecret, program)).Status.ShouldBe(HttpStatusCode.OK);
            (await cluster.PostAsync(member.Name, "v3/kv/range", ReadSecret, token)).Status.ShouldBe(HttpStatusCode.Unauthorized);
        }

        await LogInAsync(second, "root");
        await second.Locator("pre").GetByText("hunter2").WaitForAsync();
    }

    [SkippableTheory]
    [InlineData("ann")]
    [InlineData("root")]
    public async Task After_a_session_has_ended_only_the_same_user_gets_the_open_dialog_back(string next)
    {
        await using var cluster = await StartAsync(1);
        var page = await OpenSecretAsync(cluster, "n1");
        await Button(page, "Edit").ClickAsync();
        await page.Locator("textarea").FillAsync("hunter2, edited");

        await page.EvaluateAsync("sessionStorage.setItem('actorquorum.token', 'expired')");
        await page.GetByLabel("Password").WaitForAsync();
        await ShouldHaveForgottenAsync(page);
        (await page.Locator("textarea").IsVisibleAsync()).ShouldBeFalse();
        await LogInAsync(page, next);

        if (next == "root")
        {
            await Button(page, "Save").ClickAsync();
            await page.Locator("pre").GetByText("hunter2, edited").WaitForAsync();
            return;
        }

        await page.GetByText("You can read:").WaitForAsync();
        await page.Locator("textarea").WaitUntilGoneAsync();
        await ShouldHaveForgottenAsync(page);
        page.Url.ShouldNotContain("secret");
    }

    [SkippableFact]
    public async Task A_user_can_list_a_permitted_range_and_is_told_what_is_denied()
    {
        await using var cluster = await StartAsync(1);
        var store = cluster.Nodes.First().Store;
        foreach (var key in (string[])["rng/b", "rng/c/d", "rng/x"]) await store.PutAsync(key, "value");
        await using var locks = new QuorumLocks(store);
        await using var held = await locks.AcquireAsync("report");
        var page = await browser.OpenAsync(cluster.GetPageUrl("n1", "keys"));
        await LogInAsync(page, "ann");

        await Link(page, "rng/a up to rng/m").ClickAsync();
        await Row(page, "rng/b").GetByText("value").WaitForAsync();
        await Row(page, "rng/c/").GetByText("1 key").WaitForAsync();
        (await Row(page, "rng/x").CountAsync()).ShouldBe(0);

        await Link(page, "Leases").ClickAsync();
        await page.GetByText("You need permission to read the keys of all leases.").WaitForAsync();
        (await page.Locator("main").InnerTextAsync()).ShouldNotMatch("Reading|report");
    }

    private static async Task<WebCluster> StartAsync(int count)
    {
        var cluster = await WebCluster.StartAsync(count);
        await cluster.Nodes.First().Store.PutAsync("secret", "hunter2");
        await cluster.EnableAuthenticationAsync(s_ann);
        return cluster;
    }

    private static async Task<string> IssueTokenAsync(WebCluster cluster)
    {
        var (_, body) = await cluster.PostAsync("n1", "v3/auth/authenticate", """{"name":"root","password":"secret"}""");
        return (string)JsonNode.Parse(body)!["token"]!;
    }

    private static async Task LogInAsync(IPage page, string name)
    {
        await page.GetByLabel("Name", new() { Exact = true }).FillAsync(name);
        await page.GetByLabel("Password").FillAsync("secret");
        await page.GetByLabel("Password").PressAsync("Enter");
    }

    private static async Task ShouldHaveForgottenAsync(IPage page) =>
        (await page.Locator("main").InnerHTMLAsync()).ShouldNotMatch("secret|hunter2");

    private async Task<IPage> OpenSecretAsync(WebCluster cluster, string member)
    {
        await Eventually.ShouldBeAsync(
            () => cluster.Nodes.All(node => ((Node.IServedNode)node).Auth.IsEnabled), "all members have enabled authentication");
        var page = await browser.OpenAsync(cluster.GetPageUrl(member, "keys?key=secret"));
        await LogInAsync(page, "root");
        await Button(page, "Log out").WaitForAsync();
        await page.Locator("pre").GetByText("hunter2").WaitForAsync();
        return page;
    }
}
