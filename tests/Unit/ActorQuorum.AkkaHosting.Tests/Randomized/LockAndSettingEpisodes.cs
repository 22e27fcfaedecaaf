using ActorQuorum.Locks;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>Events for the replicas of a service that has live settings, a leader service and an injected lock.</summary>
internal sealed class LockAndSettingEpisodes(SimulatedCluster cluster)
{
    private static readonly (string Stored, string Settings)[] s_flags =
    [
        ("{\"Percent\": 50}", "Beta:Percent=50"), ("[\"ann\"]", "Beta:0=ann"), ("false", "Beta=false"), ("off", "Beta=off"),
    ];

    private readonly List<SimulatedProgram> _hosts = [];
    private readonly LockLogger _log = new();
    private (string Host, CancellationToken Stopping) _leader;

    private SimulatedProgram Leader => _hosts.Single(host => host.Name == _leader.Host);

    public void AddHost()
    {
        var host = cluster.StartHost($"shop-{_hosts.Count + 1}", builder =>
        {
            builder.AddQuorumClient("quorum").AddQuorumConfiguration("settings/", JsonSettings.AsSections);
            builder.Services.AddHealthChecks().AddActorQuorum();
            builder.Services.AddSingleton(this).AddSingleton<ILogger<QuorumLocks>>(_log).AddLeaderHostedService<Job>("locks/leader");
        });
        _hosts.Add(host);
        cluster.RunUntil(() => host.IsCompleted, "the host has started", withinSeconds: 60);
    }

    public void StallBriefly()
    {
        var (holder, stopping, logged) = (Leader, _leader.Stopping, _log.Warnings.Count);
        var lost = Acquire(holder);
        var seconds = cluster.Random.Next(15, 43);
        cluster.BlockPool(holder, TimeSpan.FromSeconds(seconds));
        Wait(seconds - 1);
        CheckReady(_hosts.Where(host => host != holder));
        Wait(3);
        CheckReady(_hosts);
        Wait(12);
        lost.IsCancellationRequested.ShouldBeFalse("a working holder keeps its lock");
        stopping.IsCancellationRequested.ShouldBeFalse("a working leader service keeps running");
        cluster.Stop(holder);
        cluster.RunUntil(() => !holder.IsRunning, "the holder has stopped");
        _log.Warnings.Skip(logged).ShouldBeEmpty("neither a short stall nor a shutdown is logged as a loss");
    }

    public void LoseLocks()
    {
        var (holder, logged) = (Leader, _log.Warnings.Count);
        var lost = Acquire(holder);
        (Action Inject, string Cause)[] losses =
        [
            (Hang, "thread pool"),
            (() => cluster.Pause(holder, TimeSpan.FromSeconds(20)), "paused|no response"),
            (() => cluster.Isolate(holder), "respon|connect"),
            (() => cluster.Run(program => program.Store.DeleteAsync(StoreRange.StartingWith("locks/"))), "key was deleted"),
        ];
        var (inject, cause) = losses[cluster.Seed % (ulong)losses.Length];
        inject();
        Wait(60);
        lost.IsCancellationRequested.ShouldBeTrue("the holder is told of its loss");
        if (cause != "key was deleted") _leader.Host.ShouldNotBe(holder.Name, "the leader service gives way within 60 s");
        var lines = string.Join('\n', _log.Warnings.Skip(logged).Order());
        lines.ShouldMatch($"^The lock locks/job was lost: .*({cause}).*\nThe lock locks/leader was lost: .*({cause}).*$");

        void Hang() => cluster.BlockPool(holder, TimeSpan.FromSeconds(62));
    }

    public void ChangeSettingType()
    {
        for (var edits = 1; edits <= 8; edits++)
        {
            var (stored, expected) = s_flags[cluster.Random.Next(s_flags.Length)];
            cluster.Run(program => program.Store.PutAsync("settings/Beta", stored));
            if (edits % 4 == 0) AddHost();
            Wait(1);
            foreach (var host in _hosts) host.Run(ReadFlagAsync).ShouldBe(expected, $"a valid value takes effect in {host.Name}");
            CheckReady(_hosts);
        }
    }

    private static Task<string> ReadFlagAsync(ProgramContext program) => Task.FromResult(string.Join(' ', program.Services
        .GetRequiredService<IConfiguration>().GetSection("Beta").AsEnumerable()
        .Where(setting => setting.Value is not null).Select(setting => $"{setting.Key}={setting.Value}")));

    private static CancellationToken Acquire(SimulatedProgram host) =>
        host.Run(async program => (await program.Services.GetRequiredService<QuorumLocks>().AcquireAsync("locks/job")).Lost);

    private static void CheckReady(IEnumerable<SimulatedProgram> hosts)
    {
        foreach (var host in hosts)
        {
            var report = host.Run(program => program.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync());
            report.Status.ShouldBe(HealthStatus.Healthy, $"{host.Name} stays ready: {report.Entries.Values.First().Description}");
        }
    }

    private void Wait(double seconds) => cluster.RunFor(TimeSpan.FromSeconds(seconds));

    private sealed class LockLogger : RecordingLogger, ILogger<QuorumLocks>;

    private sealed class Job(LockAndSettingEpisodes episodes, ProgramContext program) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            episodes._leader = (program.Name, stoppingToken);
            return Task.Delay(Timeout.InfiniteTimeSpan, program.Time, stoppingToken);
        }
    }
}
