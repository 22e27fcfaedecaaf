using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster.Calls;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>When an import of events stops a projection, and the ordinary imports that must not stop it.</summary>
public sealed class ProjectionImportTests : ProjectionFixture
{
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
    [InlineData("first", 1, 0, true)]
    [InlineData("middle", 1, 0, true)]
    [InlineData("middle", 1, 2, true)]
    [InlineData("last", 1, 0, true)]
    [InlineData("last", 1, 3, true)]
    [InlineData("other", 101, 0, true)]
    [InlineData("other", 103, 0, true)]
    [InlineData("other", 1, 2, false)]
    [InlineData("other", 100, 0, false)]
    public void An_import_recognizes_erased_events_under_another_id(string writer, long ticks, int deletedTo, bool stops) => Run(() =>
    {
        Write(Record("a", 1, count: 1, ticks: 101, writer: "first"));
        Write(Record("a", 2, count: 1, ticks: 102, writer: "middle"));
        Write(Record("a", 3, count: 1, ticks: 103, writer: "last"));
        Start(AppendAsync);
        if (deletedTo > 0) Delete(deletedTo);
        Erase("a");

        IsStoppedByImport(writer, ticks).ShouldBe(stops);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_repair_that_erases_nothing_does_not_make_imports_stop_a_projection(bool isCancelled) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        if (isCancelled)
        {
            Cluster.Run(program => Should.ThrowAsync<InvalidDataException>(
                new IdEraser(Route(program), "a") { RequireExportedAsync = () => throw new InvalidDataException() }
                    .EraseAsync(waitsForFiles: false, default)));
        }
        else
        {
            Erase("mistyped", isRepair: true);
        }

        IsStoppedByImport("other", ticks: 1).ShouldBeFalse();
    });

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void An_import_notices_a_start_from_copied_files_if_the_offsets_are_in_another_cluster(bool areCopies, bool startsFirst) =>
        Run(() =>
        {
            Write(Record("a", 1, count: 1));
            StartWithOtherStore();
            RestartWithoutHost(areCopies);

            // The other cluster has not skipped revisions, so its offsets look recent.
            Cluster.Run(async program =>
            {
                var offsets = await program.Store.RangeAsync(StoreRange.StartingWith($"akka-projections/{Name}/offsets/"));
                foreach (var offset in offsets.Entries) await program.Store.PutAsync(offset.Key, offset.Value);
            });
            if (startsFirst) StartWithOtherStore();

            IsStoppedByImport("other", ticks: 1).ShouldBe(areCopies);
        });

    [Fact]
    public void An_operators_stop_does_not_hide_a_start_from_copied_files() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        StartWithOtherStore();
        RestartWithoutHost(areCopies: true);
        Operate(admin => admin.StopAsync(Name, default));

        IsStoppedByImport("other", ticks: 1).ShouldBeTrue();
    });

    [Fact]
    public void An_import_passes_after_a_move_during_which_a_replica_with_offsets_in_another_cluster_kept_running() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        StartWithOtherStore();
        Cluster.Crash(Cluster.Nodes[0]);
        Cluster.Nodes[0].HasCopiedFiles = true;
        Cluster.Restart(Cluster.Nodes[0]);
        Cluster.RunFor(TimeSpan.FromSeconds(10));

        IsStoppedByImport("other", ticks: 1).ShouldBeFalse();
    });

    [Fact]
    public void An_import_that_shares_only_a_rounded_timestamp_with_erased_events_passes() => Run(() =>
    {
        Write(Record("a", 1, count: 1, ticks: TimeSpan.TicksPerSecond));
        Start(AppendAsync);
        Erase("a");

        IsStoppedByImport("other", TimeSpan.TicksPerSecond).ShouldBeFalse();
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_import_right_after_a_start_from_copied_files_trusts_only_a_replica_that_renews_its_lease(bool isRunning) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        if (!isRunning) Cluster.Crash(Host);
        Cluster.Crash(Cluster.Nodes[0]);
        Cluster.Nodes[0].HasCopiedFiles = true;
        Cluster.Restart(Cluster.Nodes[0]);
        Cluster.RunFor(TimeSpan.FromSeconds(1));

        IsStoppedByImport("other", ticks: 1).ShouldBe(!isRunning);
    });

    [Fact]
    public void An_import_does_not_mistake_a_new_leader_for_the_renewal_of_a_lease() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        Cluster.Crash(Host);
        var lease = Cluster.Run(program => program.Store.Leases.ListAsync()).Single();
        Cluster.Crash(Cluster.Nodes[0]);
        Cluster.Nodes[0].HasCopiedFiles = true;
        Cluster.Restart(Cluster.Nodes[0]);

        Cluster.Run(async program =>
        {
            var stopping = Admin(program).StopForImportAsync([new("lost", null)], default);
            await Task.Delay(TimeSpan.FromSeconds(4), program.Time);

            // Reset the TTL once, as a new leader does.
            (await program.Store.Leases.KeepAliveAsync(lease)).ShouldNotBeNull();
            return await stopping;
        }).ShouldBe([Name]);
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

    private bool IsStoppedByImport(string writer, long ticks)
    {
        ExportItem[] file = [new ExportedEvent(new(0, "renamed", new(1, ticks, writer, "", [], new(4, "", [1]))))];
        Cluster.Run(program => new JournalImport(Route(program), new(Route(program), 1024, _ => null!), () => file).RunAsync(default));
        return Cluster.Run(program => ReadAsync(Admin(program))).Halt == Halt.AfterImport;
    }

    private void StartWithOtherStore() =>
        Start(AppendAsync, set: (options, store) => options.Store = store.WithGatewayDecorator(inner => new OtherCluster(inner)));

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
}
