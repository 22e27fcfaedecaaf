using System.Globalization;
using System.Text.RegularExpressions;
using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Stores;

namespace ActorQuorum.EndToEnd.Tests.Samples;

/// <summary>The sample web service keeps each of its promises while it is scaled, and the store loses its leader.</summary>
public sealed partial class ShopTests : IAsyncLifetime, IDisposable
{
    private readonly RealCluster _cluster = new(3);
    private readonly SampleProcesses _samples = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, UseCookies = false });
    private readonly List<(CliProcess Process, string Url)> _shops = [];
    private readonly int _basePort = FreePorts.BasePort();

    /// <summary>Its requests outlast a busy machine.</summary>
    private string Connection => $"{_cluster.Endpoints};RequestTimeout=60s";

    private List<(CliProcess Process, string Url)> Running => _shops.FindAll(shop => !shop.Process.HasExited);

    public Task InitializeAsync() => _cluster.StartAsync();

    public async Task DisposeAsync()
    {
        await _samples.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    public void Dispose() => _http.Dispose();

    [Fact]
    [Trait("Length", "medium")]
    public async Task Three_replicas_become_six_and_three_while_the_leader_of_the_store_is_killed()
    {
        using var client = new QuorumClient(QuorumClientOptions.Parse(Connection));
        await StartAsync(1);
        await Poll.UntilAsync("the first replica reports", () => GetTokens().Count > 0, _samples.ToString);
        await StartAsync(2);
        using var login = await _http.PostAsync(new Uri($"{_shops[0].Url}/login/alice"), null);
        _http.DefaultRequestHeaders.Add("Cookie", login.Headers.GetValues("Set-Cookie").Single().Split(';')[0]);
        await CheckAllAsync(client.Store, discount: 10);
        await StartAsync(3);
        using var done = new CancellationTokenSource();
        var calls = CallThroughDiscoveryAsync(_shops[^1].Url, done.Token);
        await CheckAllAsync(client.Store, discount: 20);

        await (await _cluster.LeaderAsync()).KillAsync();
        await CheckAllAsync(client.Store, discount: 30);

        foreach (var (process, _) in _shops[..3]) Signals.Send(process.Id, Signals.Terminate);
        foreach (var (process, _) in _shops[..3]) (await process.WaitForExitAsync()).ShouldBe(0, process.ToString());
        await CheckAllAsync(client.Store, discount: 40);
        await done.CancelAsync();
        (await calls).ShouldBeGreaterThan(0);
        await Poll.UntilAsync("a new replica reports", () => GetTokens().Exists(run => run.Shop >= 3), _samples.ToString);
        GetTokens().DistinctBy(run => run.Token).Count().ShouldBe(GetTokens().Count, "no two replicas have the same token");
        GetTokens().MinBy(run => run.Token).Shop.ShouldBe(0);
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"a report with token (\d+)")]
    private static partial Regex Report();

    private List<(int Shop, long Token)> GetTokens() =>
        _shops.SelectMany((shop, i) => Report().Matches(shop.Process.Output).Select(line => (i, Number(line.Groups[1].Value))))
            .Distinct().ToList();

    private async Task StartAsync(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var url = $"http://{FreePorts.Client(_basePort, _shops.Count + 1)}";
            var folder = Directory.CreateDirectory(Path.Combine(_samples.Folder.Path, $"{_shops.Count}")).FullName;
            string[] arguments =
            [
                $"--urls={url}", $"--contentRoot={folder}", $"--ConnectionStrings:quorum={Connection}", "--Shop:LeaveSeconds=5",
                "--Logging:LogLevel:Microsoft=Warning", "--Logging:LogLevel:System=Warning",
            ];
            _shops.Add((_samples.Start("Shop", arguments), url));
        }

        foreach (var (process, _) in Running) await process.WaitForOutputAsync("is registered at");
    }

    private Task<string> GetAsync(string url, string path) => _http.GetStringAsync(new Uri(url + path));

    /// <summary>Fails at the first request that fails.</summary>
    private async Task<int> CallThroughDiscoveryAsync(string url, CancellationToken done)
    {
        var calls = 0;
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (; !done.IsCancellationRequested && await pace.WaitForNextTickAsync(CancellationToken.None); calls++)
            await GetAsync(url, "/any");
        return calls;
    }

    private async Task CheckAllAsync(QuorumStore store, int discount)
    {
        await store.CommitAsync(
            new StoreTransaction().Put("settings/Shop/Offer", $"item {discount}").Put("settings/Shop/Discount", $"{discount}"));
        foreach (var (process, url) in Running)
        {
            await Poll.UntilAsync("the settings arrive", async () => await GetAsync(url, "/") == $"{discount} % off item {discount}");
            await Poll.UntilAsync("it is ready", async () => (await _http.GetAsync(new Uri($"{url}/ready"))).IsSuccessStatusCode);
            (await GetAsync(url, "/me")).ShouldBe("alice", process.ToString());
        }

        await Poll.UntilAsync("discovery finds exactly the running replicas", async () =>
        {
            var found = await Task.WhenAll(Enumerable.Range(0, 2 * _shops.Count).Select(_ => GetAsync(_shops[^1].Url, "/any")));
            return found.ToHashSet().SetEquals(Running.Select(shop => $"{shop.Process.Id}"));
        });
        await CheckLocksAsync();
    }

    /// <summary>All processes of a machine have the same monotonic clock.</summary>
    private async Task CheckLocksAsync()
    {
        var exporting = Task.WhenAll(Running.Select(shop => WorkAsync($"{shop.Url}/export")));
        var stocktaking = await WorkAsync($"{Running[0].Url}/stocktaking");
        var exports = await exporting;

        exports.ShouldAllBe(export => exports.Count(other => other.Start <= export.Start && export.Start < other.End) <= 2);
        exports.ShouldAllBe(export => export.End <= stocktaking.Start || stocktaking.End <= export.Start);

        async Task<(long Start, long End)> WorkAsync(string url)
        {
            using var answer = await _http.PostAsync(new Uri($"{url}?milliseconds=100"), null);
            answer.IsSuccessStatusCode.ShouldBeTrue(_samples.ToString());
            var times = (await answer.Content.ReadAsStringAsync()).Split(' ');
            return (Number(times[0]), Number(times[1]));
        }
    }
}
