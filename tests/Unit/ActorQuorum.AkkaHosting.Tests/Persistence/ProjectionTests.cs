using System.Diagnostics.Metrics;
using System.Globalization;
using Akka.Hosting;
using Akka.Persistence.Journal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

public sealed class ProjectionTests(SharedNode shared) : PluginTestBase(shared)
{
    private string Name => Plugins.KeyPrefix;

    [Fact]
    public async Task Each_event_counts_once_while_processes_come_and_go_with_other_numbers_of_workers()
    {
        var failures = 0;
        await WriteAsync(number: 1);
        using var first = await StartAsync(workers: 3, AddAsync);
        await WriteAsync(number: 2);
        using var second = await StartAsync(workers: 5, AddAsync);
        await WriteAsync(number: 3);
        await Eventually.ShouldBeAsync(async () => await ReadTotalAsync() >= 60, "the workers have counted three rounds");
        await Eventually.ShouldBeAsync(
            async () => (int)(await CheckAsync(first)).Data["workers"] is 2 or 3
                && (int)(await CheckAsync(second)).Data["workers"] is 2 or 3,
            "the processes share five workers");

        await second.StopAsync().InTime();
        await WriteAsync(number: 4);

        await Eventually.ShouldBeAsync(
            async () => await ReadTotalAsync() >= 80 && await CheckAsync(first) is { Status: HealthStatus.Healthy } health
                && health.Data["lag-seconds"] is 0.0 && health.Data["workers"] is 3,
            "the first process has caught up alone");
        (await ReadTotalAsync()).ShouldBe(80);
        await first.StopAsync().InTime();

        async Task AddAsync(ProjectionBatch batch)
        {
            var total = await batch.Store.GetAsync($"{Name}/total");
            var sum = int.Parse(total?.Value.ToString() ?? "0", CultureInfo.InvariantCulture) + batch.Events.Count;
            batch.Transaction.WhenUnchanged($"{Name}/total", total?.ModRevision ?? 0).Put($"{Name}/total", $"{sum}");
            if (Interlocked.Increment(ref failures) <= 2) throw new InvalidOperationException("the handler fails");
        }
    }

    [Fact]
    public async Task A_handler_that_keeps_failing_shows_in_the_health_check_and_in_the_metric()
    {
        using var listener = new MeterListener();
        var lag = 0.0;
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) =>
        {
            if (instrument.Name == "actorquorum.projection.lag" && Equals(tags[0].Value, Name)) lag = value;
        });
        int? healthy = null;
        listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) =>
        {
            if (instrument.Name == "actorquorum.projection.healthy" && Equals(tags[0].Value, Name)) healthy = value;
        });
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (instrument.Meter.Name == "ActorQuorum.Projections") own.EnableMeasurementEvents(instrument);
        };
        listener.Start();
        await WriteAsync(number: 1);

        using var host = await StartAsync(workers: 1, _ => throw new InvalidOperationException("no database"), TimeSpan.FromTicks(1));

        await Eventually.ShouldBeAsync(
            async () => await CheckAsync(host) is { Status: HealthStatus.Degraded, Description: { } text } && text.Contains("no database"),
            "the check names the cause");
        listener.RecordObservableInstruments();
        lag.ShouldBePositive();
        healthy.ShouldBe(0);
        await host.StopAsync().InTime();
    }

    [Theory]
    [InlineData("a b", 1, "not a valid projection name")]
    [InlineData("sum", 0, "Workers is 0")]
    [InlineData("taken", 1, "added twice")]
    public void A_bad_setup_is_refused_at_once(string name, int workers, string problem)
    {
        var akka = new AkkaConfigurationBuilder(new ServiceCollection(), "bank")
            .WithQuorumProjection("taken", ProjectionQuery.AllEvents, _ => Task.CompletedTask);

        Should.Throw<ArgumentException>(() => akka.WithQuorumProjection(
                name, ProjectionQuery.AllEvents, _ => Task.CompletedTask, options => options.Workers = workers))
            .Message.ShouldContain(problem);
    }

    private async Task<HealthReportEntry> CheckAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries[$"quorum-projection-{Name}"];

    private async Task<int> ReadTotalAsync() =>
        int.Parse((await Shared.Store.GetAsync($"{Name}/total"))?.Value.ToString() ?? "0", CultureInfo.InvariantCulture);

    private Task WriteAsync(int number) =>
        Task.WhenAll(Enumerable.Range(0, 20).Select(i => Plugins.WriteAsync($"id-{i}", number, new Tagged("event", ["t"]))));

    private async Task<IHost> StartAsync(int workers, Func<ProjectionBatch, Task> handle, TimeSpan? maxLag = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLogging().AddHealthChecks();
        builder.Services.AddAkka("bank", akka => akka
            .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
            .WithQuorum(Shared.Store)
            .WithQuorumPersistence(options => options.KeyPrefix = Plugins.KeyPrefix)
            .WithQuorumProjection(Name, ProjectionQuery.ByTag("t"), handle, options =>
            {
                options.Workers = workers;
                options.MaxLag = maxLag ?? options.MaxLag;
            }));
        var host = builder.Build();
        await host.StartAsync().InTime();
        return host;
    }
}
