using System.Net;
using System.Text.Json.Nodes;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

/// <summary>A reader of a backup must not be able to act as a user of the cluster.</summary>
public sealed class BackupTokenTests : IAsyncLifetime
{
    private static readonly HttpClient s_http = new(new SocketsHttpHandler { UseProxy = false });

    private RealCluster Cluster { get; } = new(1);

    private RealNode Node => Cluster.Nodes[0];

    private string Backup => Path.Combine(Cluster.Folder, "backup.snap");

    private string NewestSnapshot => Directory.GetFiles(Path.Combine(Node.DataDirectory, "snapshots"), "*.snap").Max()!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    public async Task Neither_a_backup_nor_a_cluster_restored_from_it_can_sign_a_token()
    {
        await StartAndSaveAsync();

        // The member's own snapshot has the key, which shows that this test can sign tokens.
        var own = NewestSnapshot;
        (await IsAcceptedAsync(Node, Sign(own))).ShouldBeTrue();
        ReadUsers(Backup).TokenKey.Length.ShouldBe(0);
        File.ReadAllBytes(Backup).AsSpan().IndexOf(ReadUsers(own).TokenKey.Span).ShouldBe(-1);

        await using var drill = new RealCluster(1);
        await CliProcess.SucceedAsync("snapshot", "restore", Backup, "-c", drill.Nodes[0].ConfigFile, "--drill");
        drill.Nodes[0].Start();
        await drill.Nodes[0].WaitForStartupAsync();
        await drill.Nodes[0].Process!.WaitForOutputAsync("has started and is serving reads");
        var token = await LogInAsync(drill.Nodes[0]);
        (await IsAcceptedAsync(drill.Nodes[0], token)).ShouldBeTrue();
        (await IsAcceptedAsync(Node, token)).ShouldBeFalse();
    }

    private static AuthState ReadUsers(string snapshot)
    {
        var store = new KeyValueStore();
        using var reader = new SnapshotReader(LocalFile.OpenRead(snapshot), snapshot, withHash: true);
        var restore = store.BeginRestore();
        SnapshotFile.ReadState(reader, restore, values: null, notes: []);
        restore.Install();
        return store.View.Auth;
    }

    private static string Sign(string snapshot)
    {
        var users = ReadUsers(snapshot);
        return new AuthTokens(TimeProvider.System).Issue(users, users.Users["root"]);
    }

    private static async Task<string> LogInAsync(RealNode node)
    {
        using var login = new StringContent("""{"name":"root","password":"secret"}""");
        using var response = await s_http.PostAsync(new Uri($"http://{node.ClientAddress}/v3/auth/authenticate"), login);
        return (string)JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync())!["token"]!;
    }

    private static async Task<bool> IsAcceptedAsync(RealNode node, string token)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{node.ClientAddress}/v3/kv/put");
        request.Content = new StringContent("""{"key":"aw=="}""");
        request.Headers.TryAddWithoutValidation("Authorization", token);
        using var response = await s_http.SendAsync(request);
        response.StatusCode.ShouldBeOneOf(HttpStatusCode.OK, HttpStatusCode.Unauthorized);
        return response.IsSuccessStatusCode;
    }

    private async Task StartAndSaveAsync()
    {
        await Cluster.StartAsync();
        await Node.WriteAsync("k", "v");
        string[] endpoint = ["--endpoints", Node.ClientAddress, "--timeout", "60s"];
        await CliProcess.SucceedAsync(["user", "add", "root:secret", .. endpoint]);
        await CliProcess.SucceedAsync(["user", "grant-role", "root", "root", .. endpoint]);
        await CliProcess.SucceedAsync(["auth", "enable", .. endpoint]);
        await CliProcess.SucceedAsync(["snapshot", "save", Backup, "--user", "root:secret", .. endpoint]);
    }
}
