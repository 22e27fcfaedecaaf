using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Hosting;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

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

        Erase("a").Remains.ShouldContain($"'{Name}'");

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
        Start(batch => Task.Delay(TimeSpan.FromSeconds(60), batch.Services.GetRequiredService<TimeProvider>(), batch.CancellationToken));
        Host.Run(program => new JournalAdmin(program.Services.GetRequiredService<ActorSystem>()).EraseAsync("a"))
            .OvertakenProjections.ShouldBe([Name]);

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

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_changed_query_waits_until_no_replica_runs_the_former_one(bool isOfVersion012) => Run(() =>
    {
        const string Folder = "akka-projections/view/";
        Start(AppendAsync, tag: "red");
        Cluster.Stop(Host);
        Cluster.RunFor(TimeSpan.FromSeconds(5));
        var claim = isOfVersion012 ? "0-1023\n" : $"0-1023 query={ProjectionPlan.GetQueryId("red")}\n";
        Cluster.Run(program => program.Store.CommitAsync(
            new StoreTransaction().Put($"{Folder}processes/older", "1").Put($"{Folder}running/older", claim)));
        Write(Record("a", 1, count: 1));

        Start(AppendAsync);

        Cluster.Run(program => program.Store.RangeAsync(StoreRange.StartingWith($"{Folder}processes/"))).Count.ShouldBe(1);
        ShouldBe(HealthStatus.Degraded, "the former query");
        Cluster.Run(program => program.Store.CommitAsync(
            new StoreTransaction().Delete($"{Folder}processes/older").Delete($"{Folder}running/older")));
        Cluster.RunUntil(() => Batches.Count > 0, "the new replica works");
    });

    [Fact]
    public void A_running_replica_leaves_when_another_query_is_registered_and_running() => Run(() =>
    {
        const string Folder = "akka-projections/view/";
        Start(AppendAsync);

        Cluster.Run(program => program.Store.CommitAsync(new StoreTransaction()
            .Put($"{Folder}processes/other", "1").Put($"{Folder}running/other", $" query={ProjectionPlan.GetQueryId("red")}\n")));
        Operate(async admin =>
        {
            var stored = (await admin.ReadAsync(Name, default))[0];
            await stored.TryReplaceAsync(stored with { Slot = stored.Slot with { Tag = "red" } }, default);
        });
        Cluster.RunFor(TimeSpan.FromSeconds(5));

        Cluster.Run(program => program.Store.RangeAsync(StoreRange.StartingWith($"{Folder}processes/"))).Count.ShouldBe(1);
        ShouldBe(HealthStatus.Degraded, "the former query");
    });

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void An_import_stops_a_projection_that_was_down_during_a_start_from_copied_files(bool areCopies, bool startsFirst) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        RestartWithoutHost(areCopies);
        if (startsFirst) Start(AppendAsync);

        Cluster.Run(program => Admin(program).StopForImportAsync([new("lost", null)], default)).Count.ShouldBe(areCopies ? 1 : 0);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_replica_that_starts_after_a_start_from_copied_files_warns_once(bool areCopies) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        RestartWithoutHost(areCopies);

        Start(AppendAsync);
        Start(AppendAsync);

        Warnings.Count(warning => warning.Contains("copied data directories")).ShouldBe(areCopies ? 1 : 0);
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_full_journal_with_a_projection_does_not_prevent_an_erasure(bool isRepair) => Run(
        seed => new(1, seed, node => node with { Log = node.Log with { DiskQuotaBytes = 1_000_000 } }), () =>
        {
            Operate(admin => admin.OrderAsync(Name, null, default));
            Write(Record("a", 1, count: 1, size: 710_000));
            Should.Throw<QuorumException>(() => Write(Record("b", 1, count: 1))).Error.ShouldBe(QuorumError.NoSpace);

            Erase("a", isRepair).OvertakenProjections.ShouldBe([Name]);

            (Count('e'), Count('f')).ShouldBe((0, 0));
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

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_import_does_not_stop_a_projection_that_began_at_an_offset(bool isOfVersion011) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        var end = Cluster.Run(program => Admin(program).FindEndAsync(default));
        if (isOfVersion011) Cluster.Run(program => program.Store.PutAsync("akka-projections/view/offsets/0000", $"{end}"));
        else Operate(admin => admin.OrderAsync(Name, end, default));
        Start(AppendAsync);
        ExportItem[] file = [new ExportedEvent(new(0, "b", new(1, 1, "w", "", [], new(4, "", [1]))))];

        Cluster.Run(program => new JournalImport(Route(program), new(Route(program), 1024, _ => null!), () => file).RunAsync(default));

        Cluster.RunUntil(() => Batches.Count > 0, "the projection has the imported event", withinSeconds: 3);
    });

    [Theory]
    [InlineData("restore", "new")]
    [InlineData("restore", "new known")]
    [InlineData("older erasure", "new")]
    [InlineData("older erasure", "new known")]
    [InlineData("repair", "new")]
    [InlineData("repair after the erasure of an unknown ID", "new")]
    [InlineData("older rebuild", "new")]
    public void After_unknown_ids_have_vanished_any_import_stops_a_projection(string loss, string ids) => Run(() =>
    {
        Write(Record("known", 1, count: 1));
        Write(Record("erased", 1, count: 1));
        Start(AppendAsync);
        if (loss == "restore")
        {
            Cluster.Crash(Host);
            var backup = ForeignClusterNode.SaveBackup(Cluster);
            Cluster.Crash(Cluster.Nodes[0]);
            Cluster.Successor = Cluster.RestoreBackup(Cluster.Nodes[0], backup);
            Cluster.Successor.Start();
            Cluster.RunFor(TimeSpan.FromSeconds(25));
            Start(AppendAsync);
            Operate(admin => admin.OrderAsync(Name, null, default));
        }
        else if (loss == "older rebuild")
        {
            EraseAndRebuildWithoutClearingHashes();
            Erase("erased");

            // The older tool's erasure stores no hash, so delete the newest one.
            Cluster.Run(async program =>
            {
                var keys = PersistenceKeys.WithPrefix(Route(program).Keys.Key('f'));
                var (found, _) = await program.Store.RangeAsync(StoreReader.Request(keys, limit: 10), default);
                await program.Store.DeleteAsync(found.Kvs.MaxBy(key => key.ModRevision)!.Key.ToByteArray());
            });
        }
        else if (loss == "older erasure")
        {
            Erase("erased");
            Operate(async admin => await ErasedIdFilter.ClearAsync((await admin.ReadAsync(Name, default))[0], default));
        }
        else
        {
            if (loss != "repair") Erase("unknown");
            Erase("erased", isRepair: true);
        }

        ShouldBe(HealthStatus.Healthy);
        var batches = Batches.Count;
        var file = ids.Split(' ').Select(id => new ExportedEvent(new(0, id, new(id == "new" ? 1 : 2, 1, "v", "", [], new(4, "", [1])))));

        Cluster.Run(program => new JournalImport(Route(program), new(Route(program), 1024, _ => null!), () => file).RunAsync(default));

        Cluster.RunFor(TimeSpan.FromSeconds(6));
        ShouldBe(HealthStatus.Unhealthy, "It has stopped after an import");
        Batches.Count.ShouldBe(batches);
        Operate(admin => admin.OrderAsync(Name, null, default));
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_name_that_begins_at_the_end_inherits_the_erasures_of_other_projections(bool erases) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        if (erases) Erase("a");

        Operate(async admin => await admin.OrderAsync("renamed", await admin.FindEndAsync(default), default));

        Cluster.Run(program => Admin(program).StopForImportAsync([new("a", null)], default)).Contains("renamed").ShouldBe(erases);
    });

    [Theory]
    [InlineData("first", false, true)]
    [InlineData("last", false, true)]
    [InlineData("last", true, true)]
    [InlineData("other", false, false)]
    public void An_import_recognizes_erased_events_under_another_id(string writer, bool areDeleted, bool stops) => Run(() =>
    {
        Write(Record("a", 1, count: 1, writer: "first"));
        Write(Record("a", 2, count: 1, writer: "last"));
        Start(AppendAsync);
        if (areDeleted) Cluster.Run(program => new IdDeleter(Route(program), "a", actor: null).DeleteAsync(2, mayExceed: null, default));
        Erase("a");
        ExportItem[] file = [new ExportedEvent(new(0, "renamed", new(1, 1, writer, "", [], new(4, "", [1]))))];

        Cluster.Run(program => new JournalImport(Route(program), new(Route(program), 1024, _ => null!), () => file).RunAsync(default));

        Cluster.Run(program => ReadAsync(Admin(program))).Halt.ShouldBe(stops ? Halt.AfterImport : Halt.None);
    });

    [Theory]
    [InlineData("a", 0)]
    [InlineData("unknown", 1)]
    public void Concurrent_erasures_never_record_more_than_the_cluster_counts(string id, int uncounted) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);

        Cluster.Run(program => Task.WhenAll(
            Enumerable.Range(0, 2).Select(_ => new IdEraser(Route(program), id).EraseAsync(waitsForFiles: false, default))));

        var (found, _) = Cluster.Run(program =>
            program.Store.RangeAsync(StoreReader.Request(PersistenceKeys.WithPrefix(Keys.Key('f')), limit: 10), default));
        var counted = Cluster.Run(program => ReadAsync(Admin(program))).Counters.Erasures;
        counted.ShouldBe(2 - uncounted);
        found.Kvs.Sum(key => key.Version).ShouldBeLessThanOrEqualTo(counted);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_rebuild_after_a_start_from_copied_files_lets_imports_pass(bool rebuilds) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        RestartWithoutHost(areCopies: true);

        Operate(admin => admin.OrderAsync(Name, rebuilds ? JournalPosition.Start : null, default));
        if (rebuilds) Start(AppendAsync);

        Cluster.Run(program => Admin(program).StopForImportAsync([new("lost", null)], default)).Count.ShouldBe(rebuilds ? 0 : 1);
    });

    [Theory]
    [InlineData("red")]
    [InlineData(null)]
    public void A_pending_order_to_resume_does_not_accept_a_later_change_of_the_query(string? nextTag) => Run(() =>
    {
        Start(AppendAsync, tag: "red");
        Operate(admin => admin.StopAsync(Name, default));
        Cluster.Stop(Host);
        Cluster.RunFor(TimeSpan.FromSeconds(5));
        Operate(admin => admin.OrderAsync(Name, null, default));

        Start(AppendAsync, tag: nextTag);

        Cluster.RunFor(TimeSpan.FromSeconds(5));
        var stored = Cluster.Run(program => ReadAsync(Admin(program)));
        (stored.HasOrder, stored.Defects).ShouldBe((false, nextTag is null ? Defects.ChangedQuery : Defects.None));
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

        Cluster.Run(program => ReadAsync(Admin(program))).Defects.ShouldBe(Defects.MissedErasedEvents);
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

    private void StartTwo(Func<ProjectionBatch, Task> handle, StartupTask afterEach)
    {
        var host = Cluster.StartHost("two", builder => builder.Services.AddAkka("a", (akka, services) => Application
            .RecordWarnings(akka, Warnings).WithQuorum(services.GetRequiredService<QuorumStore>()).WithQuorumPersistence()
            .WithQuorumProjection("p", ProjectionQuery.AllEvents, handle).AddStartup(afterEach)
            .WithQuorumProjection("q", ProjectionQuery.AllEvents, handle).AddStartup(afterEach)));
        Cluster.RunUntil(() => host.IsCompleted, "the host has started", withinSeconds: 15);
    }

    private static async Task<ProjectionRegistration> ReadAsync(ProjectionAdmin admin) => (await admin.ReadAsync(Name, default))[0];

    private void RestartWithoutHost(bool areCopies)
    {
        Cluster.Crash(Host);
        Cluster.Crash(Cluster.Nodes[0]);
        Cluster.Nodes[0].HasCopiedFiles = areCopies;
        Cluster.Restart(Cluster.Nodes[0]);
        Cluster.RunFor(TimeSpan.FromSeconds(20));
    }

    private void EraseAndRebuildWithoutClearingHashes()
    {
        Write(Record("earlier", 1, count: 1));
        Erase("earlier");
        Operate(async admin => await ProjectionRegistration.ChangeAsync(
            (await admin.ReadAsync(Name, default))[0].Part, Name,
            stored => stored with { Origin = (stored.RaftId, stored.Counters.Erasures) }, default));
    }

    private ErasedId Erase(string id, bool isRepair = false) =>
        Cluster.Run(program => new IdEraser(Route(program), id) { IsRepair = isRepair }.EraseAsync(waitsForFiles: false, default));

    private sealed class Reader : ReceiveActor
    {
        public Reader(QuorumStore store) => ReceiveAsync<string>(async key => Sender.Tell($"{(await store.GetAsync(key))?.Value}"));
    }
}
