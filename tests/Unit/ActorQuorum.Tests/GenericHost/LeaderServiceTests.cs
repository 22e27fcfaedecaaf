using System.Collections.Concurrent;
using ActorQuorum.Configuration;
using ActorQuorum.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Tests.GenericHost;

public sealed class LeaderServiceTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_service_runs_on_the_leader_and_stops_before_it_starts_on_the_next_leader()
    {
        // The first leader has two election timeouts to stop the service before the next leader starts it.
        await using var cluster = new InMemoryCluster(3) { ElectionTimeout = TimeSpan.FromSeconds(1.5) };
        var events = new ConcurrentQueue<string>();
        var hosts = new List<IHost>();
        foreach (var name in new[] { "n1", "n2", "n3" })
            hosts.Add(await StartAsync(cluster.Options(name), services => services.AddSingleton(events).AddLeaderHostedService<Worker>()));
        QuorumNode[] nodes = [.. hosts.Select(host => host.Services.GetRequiredService<QuorumNode>())];
        await Eventually.ShouldBeAsync(() => !events.IsEmpty, "the service runs on some node");
        var first = FindNode(events.First());

        // Isolate the first leader while its service is still running.
        foreach (var other in nodes.Where(node => node != first))
        {
            cluster.Network.Cut(first, other);
            cluster.Network.Cut(other, first);
        }

        await Eventually.ShouldBeAsync(() => events.Count >= 3, "the service runs on another node");
        var second = FindNode(events.ElementAt(2));
        var (name1, name2) = (first.Status.Self.Name, second.Status.Self.Name);
        events.Take(2).Select(text => text.Split(' ')[..2]).ShouldBe([["start", name1], ["end", name1]]);
        events.ElementAt(2).ShouldBe($"start {name2} {second.Status.Term}");
        await Task.WhenAll(hosts.Select(host => host.StopAsync())).InTime();
        foreach (var host in hosts) host.Dispose();

        QuorumNode FindNode(string text) => nodes.Single(node => node.Status.Self.Name == text.Split(' ')[1]);
    }

    [Fact]
    public async Task A_failing_service_is_logged_and_restarted_with_backoff()
    {
        await using var cluster = new InMemoryCluster(1);
        var (time, log) = (new ManualTime(), new RecordingLoggers());
        var runs = new Runs { Work = _ => throw new TimeoutException("no database") };
        using var host = await StartAsync(
            cluster.Options("n1"),
            services => services.AddSingleton<TimeProvider>(time).AddSingleton(runs).AddLeaderHostedService<Scripted>(),
            log);
        for (var (i, seconds) = (1, 1); seconds < 60; i++, seconds = Math.Min(60, seconds * 2))
        {
            await Eventually.ShouldBeAsync(
                () => log.Lines.Count(line => line.Contains("TimeoutException", StringComparison.Ordinal)) == i,
                $"run {i} is reported");
            log.Lines.Last(line => line.Contains("TimeoutException", StringComparison.Ordinal))
                .ShouldStartWith($"Error: Scripted failed and will restart in {seconds} s System.TimeoutException: no database");
            await Eventually.ShouldBeAsync(() => time.Waiting.Contains(TimeSpan.FromSeconds(seconds)), $"the backoff is {seconds} s");
            runs.Count.ShouldBe(i);
            time.Advance(TimeSpan.FromSeconds(seconds));
        }

        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task A_service_that_ignores_its_token_is_reported_and_does_not_start_twice()
    {
        await using var cluster = new DiskCluster(1);
        var release = new TaskCompletionSource();
        var (time, log, runs) = (new ManualTime(), new RecordingLoggers(), new Runs { Work = _ => release.Task });
        using var host = await StartAsync(
            cluster.Options("n1"),
            services => services.AddSingleton<TimeProvider>(time).AddSingleton(runs).AddLeaderHostedService<Scripted>(),
            log);
        var node = host.Services.GetRequiredService<QuorumNode>();
        await Eventually.ShouldBeAsync(() => runs.Count == 1, "the service runs");

        // The node restarts and becomes leader again in a later term.
        var term = node.Status.Term;
        await node.SoloAsync().InTime();
        await Eventually.ShouldBeAsync(
            () => time.Waiting.Contains(TimeSpan.FromSeconds(5)) && node.IsLeader && node.Status.Term > term,
            "the node is the leader again");
        time.Advance(TimeSpan.FromSeconds(5));
        await Eventually.ShouldBeAsync(
            () => log.Has("Warning: Scripted is still running 5 s after its cancellation"), "a warning is logged");

        // Give a second instance time to start. Each write takes longer than starting the service.
        for (var i = 0; i < 20; i++) await node.Store.PutAsync("k", "v").InTime();
        runs.Count.ShouldBe(1);

        release.SetResult();
        await Eventually.ShouldBeAsync(() => runs.Count == 2, "the service restarts after the first run completes");
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task A_service_whose_stop_fails_does_not_start_twice()
    {
        await using var cluster = new DiskCluster(1);
        var release = new TaskCompletionSource();
        var (log, runs) = (new RecordingLoggers(), new Runs { Work = _ => release.Task });
        using var host = await StartAsync(
            cluster.Options("n1"), services => services.AddSingleton(runs).AddLeaderHostedService<Unstoppable>(), log);
        var node = host.Services.GetRequiredService<QuorumNode>();
        await Eventually.ShouldBeAsync(() => runs.Count == 1, "the service runs");

        var term = node.Status.Term;
        await node.SoloAsync().InTime();
        await Eventually.ShouldBeAsync(() => node.IsLeader && node.Status.Term > term, "the node is the leader again");

        // Give a second instance time to start. Each write takes longer than starting the service.
        for (var i = 0; i < 20; i++) await node.Store.PutAsync("k", "v").InTime();
        runs.Count.ShouldBe(1);

        release.SetResult();
        await Eventually.ShouldBeAsync(() => runs.Count > 1, "the service restarts after the first run completes");
        log.Has("Error: Unstoppable failed while stopping").ShouldBeTrue();
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task A_service_that_fails_to_start_finishes_its_work_before_its_scope_is_disposed()
    {
        await using var cluster = new InMemoryCluster(1);
        var events = new ConcurrentQueue<string>();
        using var host = await StartAsync(
            cluster.Options("n1"),
            services => services.AddSingleton(events).AddScoped<Connection>().AddLeaderHostedService<HalfStarted>());
        await Eventually.ShouldBeAsync(() => events.Count >= 3, "the first start has failed");
        events.Take(3).ShouldBe(["start", "end", "dispose"]);
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task Each_run_gets_a_new_scope_whose_services_can_inject_the_term()
    {
        await using var cluster = new InMemoryCluster(1);
        var observedTerm = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var host = await StartAsync(cluster.Options("n1"), services => services
            .AddSingleton(observedTerm).AddScoped<Repository>().AddLeaderHostedService<WithRepository>());
        (await observedTerm.Task.InTime()).ShouldBe(host.Services.GetRequiredService<QuorumNode>().Status.Term);
        using var scope = host.Services.CreateScope();
        Should.Throw<InvalidOperationException>(scope.ServiceProvider.GetRequiredService<Repository>)
            .Message.ShouldContain("AddLeaderHostedService");
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task A_plain_hosted_service_runs_until_the_node_is_no_longer_the_leader()
    {
        await using var cluster = new InMemoryCluster(1);
        var events = new ConcurrentQueue<string>();
        using var host = await StartAsync(
            cluster.Options("n1"), services => services.AddSingleton(events).AddLeaderHostedService<Listener>());
        await Eventually.ShouldBeAsync(() => events.Count == 1, "the service starts");
        await host.StopAsync().InTime();
        events.ShouldBe(["start", "stop"]);
    }

    [Fact]
    public async Task A_service_that_was_registered_before_its_node_still_stops_first()
    {
        await using var cluster = new InMemoryCluster(1);
        var events = new ConcurrentQueue<string>();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(events).AddLeaderHostedService<LastWords>().AddActorQuorum(cluster.Options("n1"));
        using var host = builder.Build();
        await host.StartAsync().InTime();
        await Eventually.ShouldBeAsync(() => events.Count == 1, "the service starts");
        await host.StopAsync().InTime();
        events.ShouldBe(["start", "stop"]);
    }

    private static async Task<IHost> StartAsync(NodeOptions options, Action<IServiceCollection> configure, ILoggerFactory? log = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        if (log is not null) builder.Services.AddSingleton(log);
        builder.Services.AddActorQuorum(options);
        configure(builder.Services);
        var host = builder.Build();
        await host.StartAsync().InTime();
        return host;
    }

    private sealed class Worker(QuorumNode node, LeaderTerm term, ConcurrentQueue<string> events) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            events.Enqueue($"start {node.Status.Self.Name} {term.Number}");
            try
            {
                await Task.Delay(Timeout.Infinite, stoppingToken);
            }
            finally
            {
                events.Enqueue($"end {node.Status.Self.Name}");
            }
        }
    }

    private sealed class Runs
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public required Func<CancellationToken, Task> Work { get; init; }

        public Task RunAsync(CancellationToken cancellationToken)
        {
            Interlocked.Increment(ref _count);
            return Work(cancellationToken);
        }
    }

    private sealed class Scripted(Runs runs) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => runs.RunAsync(stoppingToken);
    }

    private sealed class Unstoppable(Runs runs) : BackgroundService
    {
        public override Task StopAsync(CancellationToken cancellationToken) => throw new TimeoutException("no connection to sign off");

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => runs.RunAsync(stoppingToken);
    }

    private sealed class Connection(ConcurrentQueue<string> events) : IDisposable
    {
        public void Dispose() => events.Enqueue("dispose");
    }

    /// <summary>
    /// Throws from StartAsync while ExecuteAsync is already running. ExecuteAsync completes asynchronously when cancelled.
    /// </summary>
    private sealed class HalfStarted(Connection connection, ConcurrentQueue<string> events) : BackgroundService
    {
        private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override async Task StartAsync(CancellationToken cancellationToken)
        {
            await base.StartAsync(cancellationToken);
            await _started.Task;
            throw new TimeoutException("no database");
        }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            events.Enqueue("start");
            _started.SetResult();
            await Task.Delay(Timeout.Infinite, stoppingToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            events.Enqueue("end");
            GC.KeepAlive(connection);
        }
    }

    private sealed class Repository(LeaderTerm term)
    {
        public long Term => term.Number;
    }

    private sealed class WithRepository(Repository repository, TaskCompletionSource<long> observedTerm) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            observedTerm.SetResult(repository.Term);
            return Task.CompletedTask;
        }
    }

    /// <summary>Needs its node while it stops.</summary>
    private sealed class LastWords(QuorumNode node, ConcurrentQueue<string> events) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            events.Enqueue("start");
            return Task.CompletedTask;
        }

        public async Task StopAsync(CancellationToken cancellationToken)
        {
            for (var i = 0; i < 20; i++) await node.Store.PutAsync("k", "v", cancellationToken);
            events.Enqueue("stop");
        }
    }

    private sealed class Listener(ConcurrentQueue<string> events) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            events.Enqueue("start");
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            events.Enqueue("stop");
            return Task.CompletedTask;
        }
    }
}
