using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>A projection and its operator, in virtual time.</summary>
public sealed class ProjectionControlTests : ProjectionFixture
{
    [Fact]
    public void A_large_batch_is_filled_and_is_split_if_its_writes_do_not_fit() => Run(() =>
    {
        Write([.. Enumerable.Range(0, 200).Select(i => Record($"id{i}", 1, count: 1))]);
        Start(async batch => batch.Events.ToList().ForEach(found => batch.Transaction.Put(found.PersistenceId, "")), batchSize: 1000);

        Batches.ShouldBe([200, 100, 100]);
        ShouldBe(HealthStatus.Healthy);
    });

    [Fact]
    public void A_key_that_each_event_reads_and_writes_counts_all_events() => Run(() =>
    {
        Write(Record("a", 1, count: 3));
        Start(async batch =>
        {
            foreach (var found in batch.Events)
                batch.Transaction.Put("seen", $"{(await batch.Store.GetAsync("seen"))?.Value}{found.SequenceNr}");
        });

        Read("seen").ShouldBe("123");
    });

    [Fact]
    public void A_stop_waits_for_a_batch_that_outlasts_the_phases_of_Akka() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(async batch =>
        {
            await Task.Delay(TimeSpan.FromSeconds(24), batch.Services.GetRequiredService<TimeProvider>(), batch.CancellationToken);
            await AppendAsync(batch);
        });

        Cluster.Stop(Host);
        Cluster.RunUntil(() => !Host.IsRunning, "the host has stopped", withinSeconds: 20);

        Read("seen").ShouldBe("1");
    });

    [Fact]
    public void A_condition_that_stays_false_is_reported() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(async batch => batch.Transaction.WhenPresent("never"));

        ShouldBe(HealthStatus.Degraded, "event 1 of 'a', at the offset .* stays false");
    });

    [Fact]
    public void An_error_names_its_event_and_an_operator_skips_only_that() => Run(() =>
    {
        Write(Record("a", 1, count: 4));
        Start(batch => batch.Events.Any(found => found.SequenceNr == 3) ? throw new IOException("no") : AppendAsync(batch));
        var report = Cluster.Run(program => Admin(program).DescribeAsync(Name, default));
        report.Clusters[0].Problem.ShouldContain($"offset {report.Next?.Offset}");
        ShouldBe(HealthStatus.Degraded, "for event 3 of 'a'");
        report.Next!.Value.Event.SequenceNr.ShouldBe(3);

        Operate(admin => admin.SkipAsync(Name, "a", 3, default));

        Read("seen").ShouldBe("124");
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void It_begins_at_an_offset_of_version_0_11_or_of_an_operator(bool isOld) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        var end = Cluster.Run(program => Admin(program).FindEndAsync(default));
        if (isOld) Cluster.Run(program => program.Store.PutAsync("akka-projections/view/offsets/0000", $"0-1023:0:{end.Offsets[0]}"));
        else Operate(admin => admin.RequestResumeAsync(Name, end, default));
        Write(Record("a", 2, count: 1));
        if (!isOld) Delete(to: 2);

        Start(AppendAsync);

        Read("seen").ShouldBe("2");
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData("continue", "12")]
    [InlineData("erase", null)]
    [InlineData("remove", null)]
    public void Deleted_events_are_kept_until_they_are_handled_erased_or_given_up(string step, string? seen) => Run(() =>
    {
        Start(AppendAsync);
        Operate(admin => admin.StopAsync(Name, default));
        Write(Record("a", 1, count: 2));
        foreach (var to in new[] { 1, 2 }) Delete(to);
        (Count('e'), Count('k')).ShouldBe((0, 1));

        if (step == "erase") Cluster.Run(program => new IdEraser(Route(program), "a").EraseAsync(waitsForFiles: false, default));
        else Operate(admin => step == "remove" ? admin.RemoveAsync(Name, default) : admin.RequestResumeAsync(Name, null, default));

        (Count('k'), Count('g'), Read("seen")).ShouldBe((0, step == "erase" ? 1 : 0, seen));
        ShouldBe(step == "continue" ? HealthStatus.Healthy : HealthStatus.Unhealthy);
    });

    [Fact]
    public void A_stop_neither_hides_a_gap_nor_does_its_end_accept_it() => Run(() =>
    {
        Start(AppendAsync);
        Operate(admin => admin.StopAsync(Name, default));
        for (var next = 1; next <= 5; next++) Write(Record("a", next, count: 1));
        Delete(to: 5);
        Cluster.RunFor(TimeSpan.FromSeconds(3));
        ShouldBe(HealthStatus.Unhealthy, "operator has stopped.*lacks deleted events");

        Operate(admin => admin.RequestResumeAsync(Name, null, default));
        ShouldBe(HealthStatus.Unhealthy, "lacks deleted events");
        Operate(admin => admin.RequestResumeAsync(Name, null, default));
        ShouldBe(HealthStatus.Healthy);
    });

    [Fact]
    public void A_process_of_version_0_11_is_reported_and_keeps_a_stop_unconfirmed() => Run(() =>
    {
        Cluster.Run(program => program.Store.PutAsync("akka-projections/view/processes/old", "1"));
        Start(AppendAsync);
        ShouldBe(HealthStatus.Degraded, "too old to register");

        Operate(admin => admin.StopAsync(Name, default));
        Cluster.Run(program => Admin(program).ReadAsync(Name, default)).Single().MayBeWorking.ShouldBeTrue();
    });

    [Fact]
    public void A_rebuild_that_makes_progress_is_only_degraded() => Run(() =>
    {
        Write(Record("a", 1, count: 30, ticks: 1));
        Start(batch => Task.Delay(TimeSpan.FromSeconds(1), batch.Services.GetRequiredService<TimeProvider>()), batchSize: 1);

        ShouldBe(HealthStatus.Degraded, "catching up");
    });

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(1)]
    public void Random_decisions_leave_the_view_that_they_promise(int seed) => Run(() =>
    {
        var random = new Random(seed);
        List<int> stored = [];
        var view = "";
        var last = 0;
        var poison = 0;
        Start(HandleAsync, batchSize: 1 + random.Next(4), set: (options, _) => options.AcceptsDeletedEvents = true);
        for (var step = 0; step < 6; step++)
        {
            Action[] episodes = [Pause, Rebuild, Skip, Jump, Lose];
            episodes[random.Next(episodes.Length)]();
            view += Add(1 + random.Next(3));
            Cluster.RunFor(TimeSpan.FromSeconds(3));
            (Read("seen"), Count('k')).ShouldBe((view, 0));
            ShouldBe(HealthStatus.Healthy);
        }

        async Task HandleAsync(ProjectionBatch batch)
        {
            if (batch.Events.Any(found => found.SequenceNr == poison) || random.Next(4) == 0) batch.Transaction.WhenPresent("never");
            await AppendAsync(batch);
        }

        string Add(int count)
        {
            Write(Record("a", last + 1, count));
            stored.AddRange(Enumerable.Range(last + 1, count));
            last += count;
            return string.Concat(stored.TakeLast(count));
        }

        void DeleteAll()
        {
            Delete(last);
            stored.Clear();
        }

        void Halt(bool removes = false)
        {
            MayBeWorking().ShouldBeTrue();
            Operate(admin => removes ? admin.RemoveAsync(Name, default) : admin.StopAsync(Name, default));
            ShouldBe(HealthStatus.Unhealthy);
            MayBeWorking().ShouldBeFalse();
        }

        bool MayBeWorking() => Cluster.Run(program => Admin(program).ReadAsync(Name, default)).Single().MayBeWorking;

        void Pause()
        {
            Halt();
            var added = Add(2);
            DeleteAll();
            (Read("seen") ?? "").ShouldBe(view);
            view += added;
            Operate(admin => admin.RequestResumeAsync(Name, null, default));
        }

        void Rebuild()
        {
            Halt();
            Cluster.Run(program => Admin(program).HasDeletedEventsAsync(default)).ShouldBe(stored.Count < last);
            Cluster.Run(program => program.Store.DeleteAsync("seen"));
            view = string.Concat(stored);
            Operate(admin => admin.RequestResumeAsync(Name, JournalPosition.Start, default));
        }

        void Skip()
        {
            poison = last + 1;
            Add(1);
            Cluster.RunFor(TimeSpan.FromSeconds(8));
            ShouldBe(HealthStatus.Degraded, $"event {poison} of");
            Operate(admin => admin.SkipAsync(Name, "a", poison, default));
            Cluster.RunFor(TimeSpan.FromSeconds(3));
            poison = 0;
        }

        void Jump()
        {
            Halt(removes: random.Next(2) == 0);
            Add(2);
            Operate(async admin => await admin.RequestResumeAsync(Name, await admin.FindEndAsync(default), default));
        }

        void Lose()
        {
            Halt();
            Add(600);
            DeleteAll();
            Operate(admin => admin.RequestResumeAsync(Name, null, default));
            ShouldBe(HealthStatus.Unhealthy, "lacks deleted events");
            Operate(admin => admin.RequestResumeAsync(Name, null, default));
        }
    });
}
