using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.TestKit.Cluster.Calls;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>A projection that keeps its offset in its read model's SQL database handles each event exactly once, or says why not.</summary>
[Trait("Kind", "gate")]
public sealed class ProjectionDatabaseTests : ProjectionFixture, IDisposable
{
    private static readonly string[] s_ids = ["a", "b", "c", "d", "e", "f"];

    private readonly SqlView _view = new();
    private readonly List<bool> _replays = [];
    private Action<ProjectionBatch> _afterWrites = _ => { };

    public void Dispose() => _view.Dispose();

    [Fact]
    public void Each_event_counts_once_through_errors_crashes_and_other_numbers_of_workers() => Run(() =>
    {
        var calls = 0;
        _afterWrites = _ =>
        {
            if (++calls % 3 == 0) throw new IOException("no");
        };
        foreach (var (round, workers) in new[] { 3, 1, 4, 2 }.Index())
        {
            StartWithDatabase(workers);
            Wait(5);
            WriteToAll(round + 1);

            // The crash comes after a commit in the database, and before the worker has copied its offset.
            var before = calls;
            Cluster.RunUntil(() => calls > before, "a batch is handled");
            Cluster.Crash(Host);
        }

        StartWithDatabase(workers: 1);
        Wait(10);

        s_ids.Select(id => _view[id]).ShouldAllBe(state => state == "1234");
        _view.Execute($"select count(*) from {OffsetTable.Name}").ShouldBeOfType<long>().ShouldBeLessThan(5);
        ShouldBe(HealthStatus.Healthy);
    });

    [Fact]
    public void A_former_worker_cannot_commit() => Run(() => Cluster.Run(async program =>
    {
        var projection = new ProjectionSettings(
            Name, Route(program), program.Store, Tag: null, _ => Task.CompletedTask) { Database = _view.Source };
        var former = await ClaimAsync(SliceRange.All);
        await ClaimAsync(new(100, 200));

        await Should.ThrowAsync<WorkerReplacedException>(former.TryCommitAsync(WriteAsync, [JournalPosition.After(1)], default));

        _view["a"].ShouldBe("");

        async Task<DatabaseOffsets> ClaimAsync(SliceRange slices) => await DatabaseOffsets.ClaimAsync(
            projection, "p/", await WorkerOffsets.ClaimAsync(program.Store, "p/", slices, default), isAccepted: false, default);

        static async Task<bool> WriteAsync(Stores.StoreTransaction writes, System.Data.Common.DbTransaction? transaction)
        {
            await SqlView.AppendAsync(transaction!, "a", "1");
            return true;
        }
    }));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_restored_database_resumes_from_its_own_offset_as_a_replay(bool keepsRunning) => Run(() =>
    {
        StartWithDatabase(workers: 2);
        WriteToAll(1);
        Delete(to: 1);

        // The other worker's offset stays before this notice.
        Erase("earlier");
        Wait(3);
        _view.SaveBackup();
        WriteToAll(2);
        Wait(3);
        if (!keepsRunning) StopHost();
        _replays.Clear();

        _view.RestoreBackup();
        if (keepsRunning) Wait(10);
        else StartWithDatabase(workers: 3);

        s_ids.Select(id => _view[id]).ShouldAllBe(state => state == "12");
        _replays.Distinct().ShouldBe([true]);
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData("delete", "rebuild")]
    [InlineData("delete", "continue")]
    [InlineData("erasure", "rebuild")]
    public void A_restored_database_stops_if_the_journal_has_dropped_what_it_lacks(string loss, string decision) => Run(() =>
    {
        StartWithDatabase();
        WriteToAll(1);
        Wait(1);
        _view.SaveBackup();
        WriteToAll(2);
        Wait(3);
        if (loss == "delete") Delete(to: 2);
        else Erase("a");
        Wait(3);

        _view.RestoreBackup();
        Wait(10);

        _view["b"].ShouldBe("1");
        ShouldBe(HealthStatus.Degraded, "cannot catch up");
        Decide(decision);
        (_view["a"], _view["b"]).ShouldBe((decision == "continue" ? "1" : "", "12"));
        ShouldBe((loss, decision) == ("delete", "rebuild") ? HealthStatus.Unhealthy : HealthStatus.Healthy);
    });

    [Fact]
    public void An_offset_of_another_journal_is_not_rewound_to_the_start() => Run(() =>
    {
        StartWithDatabase();
        StopHost();
        _view.Execute($"update {OffsetTable.Name} set offsets = '0-1023:0:1'");
        WriteToAll(1);
        StartWithDatabase();

        Decide("continue");

        _view["a"].ShouldBe("");
        ShouldBe(HealthStatus.Degraded, "--from end");
    });

    [Theory]
    [InlineData(false, "continue", "2")]
    [InlineData(false, "rebuild", "12")]
    [InlineData(true, "continue", "2")]
    public void Progress_without_the_database_needs_a_decision(bool isReverted, string decision, string state) => Run(() =>
    {
        if (isReverted)
        {
            StartWithDatabase(workers: 3);
            StopHost();
        }

        WriteToAll(1);
        Start(_ => Task.CompletedTask);
        StopHost();
        WriteToAll(2);

        StartWithDatabase(workers: 2);

        _view["a"].ShouldBe("");
        ShouldBe(HealthStatus.Degraded, "has no offset");
        Decide(decision);
        s_ids.Select(id => _view[id]).ShouldAllBe(next => next == state);
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData("backup", true)]
    [InlineData("backup", false)]
    [InlineData("files", true)]
    [InlineData("files", false)]
    public void A_restored_cluster_stops_the_projection_only_if_the_database_has_lost_events(string source, bool losesEvents) => Run(() =>
    {
        WriteToAll(1);
        StartWithDatabase();
        if (source == "files")
        {
            StartFromCopy(WriteMoreAndStop);
        }
        else
        {
            var backup = ForeignClusterNode.SaveBackup(Cluster);
            WriteMoreAndStop();
            Cluster.Crash(Cluster.Nodes[0]);
            Cluster.Successor = Cluster.RestoreBackup(Cluster.Nodes[0], backup);
            Cluster.Successor.Start();
            Wait(25);
        }

        WriteToAll(2);
        StartWithDatabase();

        _view["a"].ShouldBe("12");
        ShouldBe(losesEvents ? HealthStatus.Degraded : HealthStatus.Healthy, losesEvents ? "a restore has lost events" : "");
        Decide("continue");
        _view["a"].ShouldBe(losesEvents ? "122" : "12");
        ShouldBe(HealthStatus.Healthy);

        void WriteMoreAndStop()
        {
            if (losesEvents) WriteToAll(2);
            Wait(2);
            StopHost();
        }
    });

    [Fact]
    public void A_repair_needs_no_operator() => Run(() =>
    {
        WriteToAll(1);
        StartWithDatabase(workers: 2);

        var file = BeginRepair("a");
        Wait(3);
        _view["a"].ShouldBe("");
        Import(file);
        Wait(3);

        _view["a"].ShouldBe("1");
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData("update actorquorum_offsets set offsets = 'x'", "are corrupt")]
    [InlineData("update actorquorum_offsets set offsets = '1-1023:0:0'", "are corrupt")]
    [InlineData("alter table actorquorum_offsets rename column worker to other", "neither read .* nor created")]
    public void An_idle_projection_reports_an_unusable_table(string statement, string problem) => Run(() =>
    {
        StartWithDatabase();

        _view.Execute(statement);
        Wait(8);

        ShouldBe(HealthStatus.Degraded, problem);
        Operate(admin => admin.RequestResumeAsync(Name, JournalPosition.Start, default));
        ShouldBe(HealthStatus.Degraded, problem);
        _view.Execute($"drop table {OffsetTable.Name}");
        Wait(5);
        ShouldBe(HealthStatus.Healthy);
    });

    [Fact]
    public void A_constraint_that_fails_at_the_commit_names_its_event() => Run(() =>
    {
        _view.Execute("create table orders (id text references states (id) deferrable initially deferred)");
        _view.Execute("create trigger t after update on states when new.state = '12' begin insert into orders values ('none'); end");
        Write(Record("a", 1, count: 3));

        StartWithDatabase();

        _view["a"].ShouldBe("1");
        ShouldBe(HealthStatus.Degraded, "for event 2 of 'a'.*FOREIGN KEY");
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_transaction_that_would_not_commit_is_not_available(bool hasDatabase) => Run(() =>
    {
        WriteToAll(1);

        if (hasDatabase) Start(AppendAsync, set: (options, _) => _view.Configure(options));
        else Start(HandleAsync);

        ShouldBe(HealthStatus.Degraded, hasDatabase ? "write through DbTransaction" : "set Database");
    });

    private void WriteToAll(int number) => Write([.. s_ids.Select(id => Record(id, number, count: 1))]);

    private void StartWithDatabase(int workers = 1) => Start(HandleAsync, set: (options, _) =>
    {
        _view.Configure(options);
        options.Workers = workers;
    });

    private async Task HandleAsync(ProjectionBatch batch)
    {
        _replays.Add(batch.IsReplay);
        foreach (var next in batch.Events) await SqlView.AppendAsync(batch.DbTransaction, next.PersistenceId, $"{next.SequenceNr}");
        _afterWrites(batch);
    }

    private void Decide(string decision)
    {
        Operate(admin => admin.StopAsync(Name, default));
        if (decision == "rebuild") _view.Execute("delete from states");
        Operate(admin => admin.RequestResumeAsync(Name, decision == "rebuild" ? JournalPosition.Start : null, default));
    }
}
