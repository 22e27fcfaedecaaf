using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Server.Tests.Auth;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.Stores;
using Google.Protobuf;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>A busy client sends its calls over one stream, and to the leader.</summary>
public sealed class BusyClientTests
{
    private const int Callers = 16;

    [Fact]
    public async Task Streamed_calls_keep_their_own_results_and_follow_a_new_login()
    {
        await using var served = await ServedNode.StartAsync();
        await served.AddAliceAsync("own/");
        var client = served.Connect(";User=alice;Password=a");
        await LoadUntilAsync(client, async () => await CountAsync(served.Address, "Exchange") > 0);

        var puts = Enumerable.Range(0, Callers).Select(i => client.Store.PutAsync(i % 2 == 0 ? $"own/{i}" : $"other/{i}", "")).ToList();
        await Task.WhenAny(Task.WhenAll(puts)).InTime();
        puts.Select(put => put.IsCompletedSuccessfully).ShouldBe(Enumerable.Range(0, Callers).Select(i => i % 2 == 0));
        puts[3].Exception!.InnerException!.Message.ShouldContain("other/3");

        // The same password again makes the stream's token invalid.
        var secret = ByteString.CopyFrom(PasswordHash.Create("a", 1));
        await served.Node.ChangeAsync(new() { Kind = Kind.SetPassword, User = "alice", Secret = secret });
        await LoadUntilAsync(client, async () => await CountAsync(served.Address, "Exchange") > 1);
    }

    [Fact]
    public async Task Streamed_writes_happen_once_although_their_server_stops()
    {
        await using var served = await ServedNode.StartAsync();
        var client = served.Connect();
        var first = served.Node.Status.Revision;
        var isDone = false;
        var load = LoadUntilAsync(client, () => Task.FromResult(Volatile.Read(ref isDone)));
        for (var stop = 0; stop < 3; stop++)
        {
            var revision = served.Node.Status.Revision;
            await Eventually.ShouldBeAsync(() => served.Node.Status.Revision > revision + 500, "the client writes");
            await served.StopServingAsync();
            await served.ServeAsync();
        }

        Volatile.Write(ref isDone, true);

        (await load).Order().ShouldBe(Enumerable.Range(1, (int)(served.Node.Status.Revision - first)).Select(i => first + i));
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_client_moves_to_the_leader_and_away_when_it_fails(bool prefersLeader)
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: Leadership.SteadyTimeout);
        var leader = await cluster.LeaderAsync();
        await using var near = await ServerFixture.StartAsync(cluster.Nodes.First(node => node != leader), "127.0.0.1:0");
        await using var far = await ServerFixture.StartAsync(leader, "127.0.0.1:0");
        using var client = new QuorumClient(
            QuorumClientOptions.Parse($"{near.Address},{far.Address};RequestTimeout=60s;PrefersLeader={prefersLeader}"));

        await LoadUntilAsync(client, async () => await CountAsync(prefersLeader ? far.Address : near.Address, "Put") > 500);
        if (!prefersLeader) (await CountAsync(far.Address, "Status")).ShouldBe(await CountAsync(far.Address, "OpenSession"));
        await far.StopAsync();

        var before = await CountAsync(near.Address, "Put");
        await LoadUntilAsync(client, async () => await CountAsync(near.Address, "Put") > before);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task The_watch_of_a_lock_moves_to_the_leader_and_away_when_it_fails_and_reports_each_change_once()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: Leadership.SteadyTimeout);
        var leader = await cluster.LeaderAsync();
        await using var near = await ServerFixture.StartAsync(cluster.Nodes.First(node => node != leader), "127.0.0.1:0");
        await using var far = await ServerFixture.StartAsync(leader, "127.0.0.1:0");
        using var client = new QuorumClient(QuorumClientOptions.Parse($"{near.Address},{far.Address};RequestTimeout=60s"));
        var created = await leader.Store.PutAsync("name/1", "").InTime();
        var request = new StoreWatchRequest(StoreRange.StartingWith("name/").Interval, created + 1) { Kind = WatchKind.Lock };
        await using var watch = client.Store.WatchAsync(request, default)
            .GetAsyncEnumerator();
        await OverwriteAsync(leader.Store);

        await Eventually.ShouldBeAsync(IsWatchAtLeaderAsync, "the watch moves to the leader");
        await OverwriteAsync(client.Store);
        await far.StopAsync();
        await OverwriteAsync(client.Store);

        async Task<bool> IsWatchAtLeaderAsync()
        {
            await OverwriteAsync(client.Store);
            return await CountAsync(far.Address, "Watch") > 0;
        }

        async Task OverwriteAsync(QuorumStore store)
        {
            var revision = await store.PutAsync("name/1", "").InTime();
            (await watch.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
            watch.Current.Revision.ShouldBe(revision);
        }
    }

    [Fact]
    public async Task A_read_moves_on_if_its_node_is_stuck()
    {
        await using ServerFixture stuck = await ServerFixture.OpenAsync(), other = await ServerFixture.OpenAsync();
        using var client = new QuorumClient(
            new QuorumClientOptions { Endpoints = [stuck.Server.Address, other.Server.Address], RequestTimeout = Eventually.Deadline });
        stuck.Node.BlocksLinearizableQueries = true;
        var reading = client.Store.GetAsync("a");

        // On a busy machine, the first probe can time out.
        await Eventually.ShouldBeAsync(() => stuck.Node.Waiting == 1 || reading.IsCompleted, "the read waits");
        stuck.Node.Leader = default;

        (await reading.InTime()).ShouldBeNull();
    }

    [Fact]
    public async Task A_cancelled_call_names_the_token_of_its_caller()
    {
        await using ServerFixture first = await ServerFixture.OpenAsync(), second = await ServerFixture.OpenAsync();
        using var client = new QuorumClient(
            new QuorumClientOptions { Endpoints = [first.Server.Address, second.Server.Address], RequestTimeout = Eventually.Deadline });
        using var cancellation = new CancellationTokenSource();
        first.Node.BlocksLinearizableQueries = second.Node.BlocksLinearizableQueries = true;
        var reading = client.Store.GetAsync("a", cancellationToken: cancellation.Token);
        await Eventually.ShouldBeAsync(() => first.Node.Waiting + second.Node.Waiting == 1, "the read waits");

        await cancellation.CancelAsync();

        (await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading.InTime())).CancellationToken.ShouldBe(cancellation.Token);
    }

    [Theory]
    [InlineData(8, "0.008 s")]
    [InlineData(4987, "5 s")]
    public void A_short_timeout_is_not_shown_as_zero(int milliseconds, string expected) =>
        Deadline.Format(TimeSpan.FromMilliseconds(milliseconds)).ShouldBe(expected);

    [Fact]
    public async Task A_streamed_read_moves_on_if_its_node_gets_stuck()
    {
        await using ServerFixture first = await ServerFixture.OpenAsync(), second = await ServerFixture.OpenAsync();
        using var client = new QuorumClient(new QuorumClientOptions
        {
            Endpoints = [first.Server.Address, second.Server.Address], RequestTimeout = Eventually.Deadline, PrefersLeader = false,
        });
        for (var round = 0; round < 50; round++) await ReadTogetherAsync().InTime();
        var stuck = first.Node.Requests > second.Node.Requests ? first : second;

        stuck.Node.BlocksLinearizableQueries = true;
        var reading = ReadTogetherAsync();
        await Eventually.ShouldBeAsync(() => stuck.Node.Waiting == Callers || reading.IsCompleted, "the reads wait");
        stuck.Node.Leader = default;

        (await reading.InTime()).ShouldAllBe(entry => entry == null);

        Task<StoreEntry?[]> ReadTogetherAsync() => Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => client.Store.GetAsync("a")));
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Each_call_ends_and_no_put_happens_twice_with_any_sizes_cancellations_and_stops(int seed)
    {
        var random = new Random(seed);
        await using var served = await ServedNode.StartAsync();
        var store = served.Connect().Store;
        var (calls, isDone) = (0, false);
        var callers = Task.WhenAll(Enumerable.Range(0, random.Next(4, 100)).Select(caller => CallAsync(caller, new(random.Next()))));
        for (var stop = 0; stop < 3; stop++)
        {
            var goal = Volatile.Read(ref calls) + random.Next(200, 1500);
            await Eventually.ShouldBeAsync(() => Volatile.Read(ref calls) > goal || callers.IsCompleted, "the callers go on");
            await served.StopServingAsync();
            await served.ServeAsync();
        }

        Volatile.Write(ref isDone, true);
        await callers.InTime();

        (await served.Store.ReadAllAsync(StoreRange.StartingWith("k/")).Select(entry => entry.Version).MaxAsync()).ShouldBe(1);

        async Task CallAsync(int caller, Random own)
        {
            for (var number = 0; !Volatile.Read(ref isDone); number++, Interlocked.Increment(ref calls))
            {
                using var cancellation = new CancellationTokenSource();
                var (key, sizeBytes) = ($"k/{caller}/{number}", own.Next(20) == 0 ? own.Next(20_000) : own.Next(200));
                var put = store.PutAsync(key, new byte[sizeBytes], cancellation.Token);
                if (own.Next(10) == 0) await cancellation.CancelAsync();
                await ((Task)put).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (put.IsCanceled && cancellation.IsCancellationRequested) continue;
                var revision = await put;
                var entry = (await store.GetAsync(key))!;
                (entry.ModRevision, entry.Value.Length).ShouldBe((revision, sizeBytes));
            }
        }
    }

    [Fact]
    public async Task A_large_range_is_read_once_although_a_stream_is_open()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new QuorumClient(
            new QuorumClientOptions { Endpoints = [fixture.Server.Address], RequestTimeout = Eventually.Deadline });
        await client.Store.PutAsync("large/1", new string('v', 20_000)).InTime();
        for (var round = 0; round < 50; round++)
            await Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => client.Store.GetAsync("a"))).InTime();
        var before = fixture.Node.Requests;

        await client.Store.ReadAllAsync(StoreRange.StartingWith("large/")).ToListAsync().AsTask().InTime();

        fixture.Node.Requests.ShouldBe(before + 1);
    }

    /// <summary>Returns the revisions of the puts.</summary>
    private static async Task<List<long>> LoadUntilAsync(QuorumClient client, Func<Task<bool>> isDone)
    {
        List<long> revisions = [];
        await RunAsync().InTime();
        return revisions;

        async Task RunAsync()
        {
            do revisions.AddRange(await Task.WhenAll(Enumerable.Range(0, Callers).Select(i => client.Store.PutAsync($"own/{i}", ""))));
            while (!await isDone());
        }
    }

    private static async Task<long> CountAsync(string address, string method)
    {
        using var http = new HttpClient();
        return (await http.GetStringAsync($"http://{address}/metrics")).Split('\n')
            .Where(line => line.StartsWith("grpc_server_started_total{", StringComparison.Ordinal) && line.Contains($"\"{method}\""))
            .Sum(line => long.Parse(line.Split(' ')[^1], null));
    }
}
