using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.ScaleOut;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>Erasures that overtake a projection, or that happen while its handler runs.</summary>
public sealed class ProjectionErasureTests : ProjectionFixture
{
    [Theory]
    [InlineData("failing", 15)]
    [InlineData("stopped", 0)]
    [InlineData("crashed", 0)]
    public void An_erasure_that_overtakes_a_projection_tells_the_caller_and_the_operator(string state, double seconds) => Run(() =>
    {
        Start(_ => throw new IOException("the database is down"));
        if (state == "stopped") Operate(admin => admin.StopAsync(Name, default));
        if (state == "crashed") Cluster.Crash(Host);
        Write(Record("a", 1, count: 1));
        Cluster.RunFor(TimeSpan.FromSeconds(12));
        var startedAt = Cluster.Now;

        Erase("a").OvertakenProjections.ShouldBe([Name]);

        (Cluster.Now - startedAt).TotalSeconds.ShouldBe(seconds, tolerance: 1);
        Start(AppendAsync);
        ShouldBe(HealthStatus.Unhealthy, "erased before");
        Warnings.ShouldContain(warning => warning.Contains("erased before"));
    });

    [Theory]
    [InlineData("finishes")]
    [InlineData("is stopped")]
    [InlineData("crashes")]
    [InlineData("is cut off")]
    public void An_erasure_beside_a_blocked_handler_is_reported_unless_the_handler_finishes(string replica) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(
            batch => Task.Delay(TimeSpan.FromSeconds(55), batch.Services.GetRequiredService<TimeProvider>(), batch.CancellationToken),
            set: (options, _) => options.OnErased = _ => Task.CompletedTask);
        Host.Run(program => new JournalAdmin(program.Services.GetRequiredService<ActorSystem>()).EraseAsync("a"))
            .OvertakenProjections.ShouldBeEmpty();

        if (replica == "finishes") Cluster.RunFor(TimeSpan.FromSeconds(60));
        if (replica == "is stopped") Cluster.Stop(Host);
        else if (replica == "is cut off") Cluster.Isolate(Host);
        else Cluster.Crash(Host);
        Cluster.RunFor(TimeSpan.FromSeconds(45));
        Cluster.Heal();
        if (Host.IsRunning) Cluster.RunFor(TimeSpan.FromSeconds(30));
        else Start(AppendAsync);

        if (replica == "finishes") ShouldBe(HealthStatus.Healthy);
        else ShouldBe(HealthStatus.Unhealthy, "erased before");
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_full_journal_with_a_projection_does_not_prevent_an_erasure(bool isRepair) => Run(
        seed => new(1, seed, node => node with { Log = node.Log with { DiskQuotaBytes = 1_000_000 } }), () =>
        {
            Operate(admin => admin.RequestResumeAsync(Name, null, default));
            Write(Record("a", 1, count: 1, size: 710_000));
            Should.Throw<QuorumException>(() => Write(Record("b", 1, count: 1))).Error.ShouldBe(QuorumError.NoSpace);

            Erase("a", isRepair).OvertakenProjections.ShouldBe([Name]);

            (Count('e'), Count('g'), Count('h')).ShouldBe((0, 1, isRepair ? 1 : 0));
        });

    [Fact]
    public void A_repair_compares_its_export_after_it_has_waited_for_a_stuck_projection() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(_ => throw new InvalidOperationException("stuck"));

        Cluster.Run(async program =>
        {
            var hasWritten = false;
            var eraser = new IdEraser(Route(program), "a")
            {
                RequireExportedAsync = () => hasWritten ? throw new InvalidDataException("lacks event 2") : Task.CompletedTask,
            };
            var erasing = eraser.EraseAsync(waitsForFiles: false, default);
            await Task.Delay(TimeSpan.FromSeconds(5), program.Time);
            await new MultiClusterWriter(Route(program)).WriteAsync(Record("a", 2, count: 1));
            hasWritten = true;
            await Should.ThrowAsync<InvalidDataException>(erasing);
        });

        Count('e').ShouldBe(2);
    });

    [Fact]
    public void A_repair_keeps_an_event_that_is_stored_right_after_the_comparison() => Run(() =>
    {
        Write(Record("a", 1, count: 1));

        Cluster.Run(program => Should.ThrowAsync<QuorumException>(new IdEraser(Route(program), "a")
        {
            RequireExportedAsync = () => new MultiClusterWriter(Route(program)).WriteAsync(Record("a", 2, count: 1)),
        }.EraseAsync(waitsForFiles: false, default))).Message.ShouldContain("stored more events");

        Write(Record("a", 3, count: 1));
        Erase("a", isRepair: true).Events.ShouldBe(3);
        (Count('e'), Count('n'), Count('a')).ShouldBe((0, 0, 0));
    });

    [Fact]
    public void An_erasure_ignores_a_projection_of_other_events() => Run(() =>
    {
        Start(AppendAsync, tag: "red");
        Write(Record("a", 1, count: 1));

        Erase("a").Remains.ShouldNotContain(Name);
    });

    [Fact]
    public void A_handler_that_erases_does_not_wait_for_itself() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(batch => new JournalAdmin(batch.Services.GetRequiredService<ActorSystem>()).EraseAsync("a"));

        Count('e').ShouldBe(0);
        ShouldBe(HealthStatus.Healthy);
    });

    [Fact]
    public void A_failed_batch_reports_its_erased_event() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(async batch =>
        {
            await new JournalAdmin(batch.Services.GetRequiredService<ActorSystem>()).EraseAsync("a");
            throw new IOException("the database is down");
        });
        Cluster.RunFor(TimeSpan.FromSeconds(10));

        Cluster.Run(program => ReadAsync(Admin(program))).Defects.ShouldBe(ReadModelDefects.MissedErasedEvents);
    });

    [Fact]
    public void Two_handlers_that_erase_do_not_block_each_other() => Run(() =>
    {
        List<ErasedId> erased = [];
        StartTwo(
            async batch => erased.Add(await new JournalAdmin(batch.Services.GetRequiredService<ActorSystem>()).EraseAsync("a")),
            (_, _) => Task.CompletedTask);

        Write(Record("a", 1, count: 1));
        Cluster.RunFor(TimeSpan.FromSeconds(4));

        Warnings.ShouldBeEmpty();
        erased.Select(next => next.OvertakenProjections.Count).ShouldBe([0, 0]);
    });
}
