using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.ClientSimulation.Workloads;

/// <summary>Each service hosts the same leader service, as <c>AddLeaderHostedService</c> sets it up.</summary>
internal sealed class LeaderWorkload
{
    private static readonly TimeSpan s_maxStop = TimeSpan.FromSeconds(5);

    /// <summary>The lease of a former leader must expire, after an election and a client's search.</summary>
    private static readonly TimeSpan s_maxVacancy = TimeSpan.FromSeconds(20);

    private readonly Dictionary<Service, IHostedService> _hosts = [];
    private readonly List<CancellationToken> _workers = [];
    private long _term;
    private TimeSpan _ledAt;

    public int Terms => _workers.Count;

    public void Start(Service service)
    {
        service.Start(HostAsync);
        service.Start(WatchVacancyAsync);
    }

    /// <summary>Stops the service's host, and starts another one.</summary>
    public async Task RestartAsync(Service service)
    {
        if (!_hosts.Remove(service, out var host)) return;
        var startedAt = service.Now;
        await host.StopAsync(CancellationToken.None);
        var duration = service.Now - startedAt;
        service.Check(duration <= s_maxStop, "HostsStopInTime", $"its stop took {duration.TotalSeconds:0.0} s");
        await HostAsync(service);
    }

    private async Task HostAsync(Service service)
    {
        var services = new ServiceCollection().AddLogging().AddSingleton(service.Client).AddSingleton(service.Program.Time);
        services.AddSingleton(this).AddSingleton(service).AddLeaderHostedService<Worker>("leader");
        var host = _hosts[service] = services.BuildServiceProvider().GetRequiredService<IHostedService>();
        await host.StartAsync(CancellationToken.None);
    }

    private async Task WatchVacancyAsync(Service service)
    {
        while (true)
        {
            await service.PauseAsync(1000);
            if (_workers.Exists(token => !token.IsCancellationRequested)) _ledAt = service.Now;
            var isOverdue = service.Now - _ledAt > s_maxVacancy && service.Excuses.GetCalmTime() > s_maxVacancy;
            service.Check(!isOverdue, "SomeReplicaLeads", "no replica runs the leader service");
        }
    }

    private void Begin(Service service, long term, CancellationToken stoppingToken)
    {
        var others = _workers.Count(token => !token.IsCancellationRequested);
        service.Check(others == 0 && term > _term, "LeadersNeverOverlap", $"it leads in term {term} after {_term}, beside {others} others");
        _term = term;
        _workers.Add(stoppingToken);
    }

    private sealed class Worker(LeaderWorkload workload, Service service, LeaderTerm term) : IHostedService
    {
        /// <summary>The host would only log an exception, so the check runs as a task of the service.</summary>
        public Task StartAsync(CancellationToken cancellationToken)
        {
            service.Start(async _ => workload.Begin(service, term.Number, cancellationToken));
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
