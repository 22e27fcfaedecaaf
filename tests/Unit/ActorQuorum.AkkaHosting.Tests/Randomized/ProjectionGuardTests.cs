using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Hosting;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>The limits of a projection's guards, and the ordinary situations that must not trip them.</summary>
public sealed class ProjectionGuardTests : ProjectionFixture
{
    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 3.5)]
    public void Twelve_projections_delay_a_start_during_an_outage_no_more_than_one(bool isDown, double seconds) => Run(() =>
    {
        if (isDown) Cluster.Crash(Cluster.Nodes[0]);
        else Cluster.Pause(Cluster.Nodes[0], TimeSpan.FromMinutes(1));
        var host = Cluster.StartHost("many", builder => builder.Services.AddAkka("a", (akka, services) =>
        {
            akka.WithQuorum(services.GetRequiredService<QuorumStore>()).WithQuorumPersistence();
            for (var i = 0; i < 12; i++) akka.WithQuorumProjection($"p{i}", ProjectionQuery.AllEvents, _ => Task.CompletedTask);
        }));

        Cluster.RunUntil(() => host.IsCompleted, "the host has started", seconds);
    });

    [Theory]
    [InlineData(60, 0)]
    [InlineData(6, 1)]
    public void A_replica_that_can_only_renew_its_lease_gives_up_its_slices_unless_it_recovers_soon(int seconds, int claims) => Run(() =>
    {
        var range = StoreRange.StartingWith("akka-projections/view/running/");
        Start(AppendAsync);
        var lease = Cluster.Run(program => program.Store.RangeAsync(range)).Entries.Single().Lease;

        Host.Link.DropsRequestsUntil = Cluster.Now + TimeSpan.FromSeconds(seconds);
        Cluster.RunFor(TimeSpan.FromSeconds(18));

        Cluster.Run(program => program.Store.RangeAsync(range)).Entries.Count(claim => claim.Lease == lease).ShouldBe(claims);
    });

    [Fact]
    public void A_handler_that_hangs_is_logged_once() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(_ => new TaskCompletionSource().Task, set: (options, _) => options.MaxLag = TimeSpan.FromSeconds(2));

        Warnings.Count(warning => warning.Contains("MaxLag")).ShouldBe(1);
    });

    [Fact]
    public void A_read_by_an_actor_is_logged_but_does_not_repeat_a_batch() => Run(() =>
    {
        Write(Record("a", 1, count: 3));
        Start(async batch =>
        {
            var reader = batch.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create<Reader>(batch.Store));
            foreach (var found in batch.Events)
                batch.Transaction.Put($"v{found.SequenceNr}", $"{await reader.Ask<string>($"v{found.SequenceNr - 1}")}x");
        });

        Batches.ShouldBe([3]);
        Warnings.Count(warning => warning.Contains("set BatchSize to 1")).ShouldBe(1);
    });

    [Fact]
    public void A_request_that_reads_the_read_model_does_not_repeat_a_batch() => Run(() =>
    {
        Write(Record("a", 1, count: 3));
        Start(async batch =>
        {
            await AppendAsync(batch);
            await Task.Delay(TimeSpan.FromSeconds(10), batch.Services.GetRequiredService<TimeProvider>());
        });

        Host.Run(program => program.Services.GetRequiredService<QuorumStore>().GetAsync("seen"));
        Cluster.RunFor(TimeSpan.FromSeconds(5));

        Batches.ShouldBe([3]);
    });

    [Fact]
    public void A_startup_task_finds_the_earlier_projections_registered() => Run(() =>
    {
        List<int> counts = [];
        StartTwo(_ => Task.CompletedTask, async (system, _) =>
        {
            counts.Add((await new ProjectionAdmin(PluginConnections.Of(system).GetRouter(Keys.Prefix)).ListNamesAsync(default)).Count);
            await Task.Delay(TimeSpan.FromSeconds(3.5), Scheduling.Scheduler.Time);
        });

        counts.ShouldBe([1, 2]);
    });

    private sealed class Reader : ReceiveActor
    {
        public Reader(QuorumStore store) => ReceiveAsync<string>(async key => Sender.Tell($"{(await store.GetAsync(key))?.Value}"));
    }
}
