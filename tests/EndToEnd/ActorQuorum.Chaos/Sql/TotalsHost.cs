using System.Collections.Concurrent;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace ActorQuorum.Chaos.Sql;

/// <summary>One replica of an application with <see cref="Account"/> actors and a projection into a <see cref="TotalsTable"/>.</summary>
internal sealed class TotalsHost(QuorumStore store, NpgsqlDataSource database) : IAsyncDisposable
{
    public const string Projection = "totals";

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<string, IActorRef> _accounts = [];
    private IHost? _host;

    public int Workers { get; init; } = 1;

    /// <summary>The projection's handler, or null for a replica without the projection.</summary>
    public Func<ProjectionBatch, Task>? Handler { get; init; } = TotalsTable.HandleAsync;

    public JournalClusters Clusters { get; } = new();

    public ActorSystem System => _host!.Services.GetRequiredService<ActorSystem>();

    public QuorumReadJournal Journal => System.ReadJournalFor<QuorumReadJournal>(QuorumReadJournal.Identifier);

    public async Task StartAsync()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("bank", akka =>
        {
            // The slower tick saves processor time.
            akka.AddHocon("akka { loglevel = WARNING, scheduler.tick-duration = 100ms }", HoconAddMode.Prepend)
                .WithQuorum(store).WithQuorumPersistence().WithJournalClusters(Clusters);
            if (Handler is null) return;
            akka.WithQuorumProjection(Projection, ProjectionQuery.AllEvents, Handler, options =>
            {
                options.Workers = Workers;
                options.Database = database;
                options.OnErased = TotalsTable.EraseAsync;
                options.MaxBackoff = TimeSpan.FromSeconds(2);
            });
        });
        _host = builder.Build();
        await _host.StartAsync();
    }

    /// <summary>Returns the account's new balance.</summary>
    /// <exception cref="IOException">The actor has stopped, so the deposit may or may not be stored. The next call recovers it.</exception>
    public async Task<long> DepositAsync(string account, int amount)
    {
        var actor = _accounts.GetOrAdd(account, id => System.ActorOf(Props.Create(() => new Account(id))));
        using var replied = new CancellationTokenSource();
        var reply = actor.Ask<long>(amount, s_timeout, replied.Token);
        var isStopped = await Task.WhenAny(reply, actor.WatchAsync(replied.Token)) != reply;
        await replied.CancelAsync();
        if (!isStopped) return await reply;
        _accounts.TryRemove(account, out _);
        throw new IOException($"The actor of {account} has stopped.");
    }

    public async Task<ErasedId> EraseAsync(string account)
    {
        if (_accounts.TryRemove(account, out var actor)) await actor.GracefulStop(s_timeout);
        return await new JournalAdmin(System).EraseAsync(account);
    }

    public async Task WaitForProjectionAsync(IEnumerable<string> accounts)
    {
        foreach (var account in accounts) await Journal.WaitForProjectionAsync(Projection, account, s_timeout);
    }

    public async Task<HealthReportEntry> CheckHealthAsync()
    {
        const string Name = $"quorum-projection-{Projection}";
        return (await _host!.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Name == Name)).Entries[Name];
    }

    public async ValueTask DisposeAsync()
    {
        if (_host is null) return;
        await _host.StopAsync();
        _host.Dispose();
    }
}
