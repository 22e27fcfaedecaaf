using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Users;

public sealed class UserTests(ThreeNodes three) : IClassFixture<ThreeNodes>
{
    private const string Root = "root:root-password-1";
    private const string Alice = "alice:alice-password-2";

    private readonly RealCluster _cluster = three.Cluster;

    [Fact]
    [Trait("Length", "medium")]
    public async Task Users_have_their_permissions_on_every_node()
    {
        await AssertPrintsAsync("Authentication Status: false\nAuthRevision: 1", "auth", "status");
        await AssertPrintsAsync("User root created", "user", "add", Root);
        await AssertPrintsAsync("Role root is granted to user root", "user", "grant-role", "root", "root");
        await AssertPrintsAsync("Authentication Enabled", "auth", "enable");
        await AssertFailsAsync(
            "etcdserver: user name is empty. The cluster requires authentication: pass --user, or set AQ_USER.", "get", "a");
        await AssertFailsAsync("The cluster requires authentication: pass --user, or set AQ_USER.", "status");
        await AssertFailsAsync("etcdserver: authentication failed, invalid user ID or password", "get", "a", "--user", "root:wrong");

        await AssertPrintsAsync("Role shop created", "role", "add", "shop", "--user", Root);
        await AssertPrintsAsync("Role shop updated", "role", "grant", "shop", "readwrite", "shop/", "--prefix", "--user", Root);
        await AssertPrintsAsync("Role shop updated", "role", "grant", "shop", "read", "settings", "--user", Root);
        await AssertPrintsAsync(
            "Role shop\nKV Read:\n\tsettings\n\t[shop/, shop0) (prefix shop/)\nKV Write:\n\t[shop/, shop0) (prefix shop/)",
            "role", "show", "shop", "--user", Root);
        await AssertPrintsAsync("User alice created", "user", "add", Alice, "--user", Root);
        await AssertPrintsAsync("Role shop is granted to user alice", "user", "grant-role", "alice", "shop", "--user", Root);
        await AssertPrintsAsync("alice\nroot", "user", "list", "--user", Root);
        await AssertPrintsAsync("User: alice\nRoles: shop", "user", "show", "alice", "--user", Alice);

        foreach (var node in _cluster.Nodes)
        {
            await AssertPrintsAsync("OK", "put", "shop/color", "red", "--user", Alice, "--endpoints", node.ClientAddress);
            await AssertFailsAsync(
                "etcdserver: permission denied", "put", "settings", "x", "--user", Alice, "--endpoints", node.ClientAddress);
        }

        await AssertPrintsAsync("shop/color\nred", "get", "shop/color", "--user", Alice);
        await AssertFailsAsync("etcdserver: permission denied", "compact", "2", "--user", Alice);
        await AssertRenewsWithOneLoginAsync(_cluster.Nodes[0]);
        await AssertPrintsAsync(
            "Permission of range [shop/, shop0) is revoked from role shop",
            "role", "revoke", "shop", "shop/", "--prefix", "--user", Root);
        await AssertFailsAsync("etcdserver: permission denied", "get", "shop/color", "--user", Alice);
        await AssertPrintsAsync("Password updated", "user", "password", "alice:new", "--user", Root);
        await AssertFailsAsync("authentication failed", "get", "settings", "--user", Alice);
        await AssertPrintsAsync("Authentication Disabled", "auth", "disable", "--user", Root);
        await AssertPrintsAsync("OK", "put", "settings", "x");

        // Passwords are never stored.
        var files = _cluster.Nodes.SelectMany(node => Directory.EnumerateFiles(node.DataDirectory, "*", SearchOption.AllDirectories));
        foreach (var file in files)
        {
            if (Path.GetFileName(file) == "lock") continue;
            await using var stream = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            using var text = new StreamReader(stream, System.Text.Encoding.Latin1);
            (await text.ReadToEndAsync()).ShouldNotContain("-password-", customMessage: file);
        }
    }

    /// <summary>If the command logged in for each renewal, it would also prompt for the password each time.</summary>
    private static async Task AssertRenewsWithOneLoginAsync(RealNode node)
    {
        string[] options = ["--user", Alice, "--endpoints", node.ClientAddress];
        (await CliProcess.RunAsync(["lease", "grant", "9s", "--id", "a1", .. options])).ExitCode.ShouldBe(0);
        var logins = await CountLoginsAsync(node);
        await using var renewing = CliProcess.Start(["lease", "keep-alive", "a1", .. options]);
        await Poll.UntilAsync("renews twice", () => renewing.Output.Split('\n').Length >= 2, renewing.ToString);
        (await CountLoginsAsync(node)).ShouldBe(logins + 1);
    }

    private static async Task<int> CountLoginsAsync(RealNode node)
    {
        using var http = new HttpClient();
        var metrics = await http.GetStringAsync(new Uri($"http://{node.ClientAddress}/metrics"));
        return metrics.Split('\n')
            .Where(line => line.StartsWith("actorquorum_server_requests_total", StringComparison.Ordinal)
                && line.Contains("Auth/Authenticate", StringComparison.Ordinal))
            .Sum(line => int.Parse(line[(line.LastIndexOf(' ') + 1)..], System.Globalization.CultureInfo.InvariantCulture));
    }

    /// <summary>Each login hashes a password, which can take seconds on a busy machine.</summary>
    private async Task<CliProcess> RunAsync(string[] arguments)
    {
        string[] endpoints = arguments.Contains("--endpoints") ? [] : ["--endpoints", _cluster.Endpoints];
        return await CliProcess.RunAsync([.. arguments, .. endpoints, "--timeout", "90s"]);
    }

    private async Task AssertPrintsAsync(string output, params string[] arguments)
    {
        var process = await RunAsync(arguments);
        process.ExitCode.ShouldBe(0, process.ToString());
        process.Output.ShouldBe(output);
    }

    private async Task AssertFailsAsync(string error, params string[] arguments)
    {
        var process = await RunAsync(arguments);
        process.ExitCode.ShouldBe(1, process.ToString());
        process.Errors.ShouldContain(error);
    }
}
