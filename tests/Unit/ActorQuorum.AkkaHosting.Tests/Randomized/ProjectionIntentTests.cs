using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Persistence.Query;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>Where two situations look the same, a projection waits until its code or its operator says which one is meant.</summary>
[Trait("Kind", "gate")]
public sealed class ProjectionIntentTests : ProjectionFixture
{
    [Theory]
    [InlineData("was down", HealthStatus.Unhealthy)]
    [InlineData("was down and continues after restores", HealthStatus.Healthy)]
    [InlineData("kept running", HealthStatus.Healthy)]
    public void A_start_from_copies_stops_a_projection_that_cannot_prove_that_nothing_is_lost(
        string state, HealthStatus status) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        if (state != "kept running") StopHost();
        StartFromCopy();
        if (state == "kept running") StopHost();
        Write(Record("a", 2, count: 1));

        Start(AppendAsync, set: (options, _) => options.ContinuesAfterRestore = state.Contains("continues"));

        ShouldBe(status, status == HealthStatus.Healthy ? "" : "copied data directories");
        Read("seen").ShouldBe(status == HealthStatus.Healthy ? "12" : "1");
        Operate(admin => admin.RequestResumeAsync(Name, null, default));
        Read("seen").ShouldBe("12");
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void A_stored_offset_is_rejected_after_a_start_from_copies_only_if_its_event_is_lost(bool isLost, bool compacts) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        var stored = FindEnd();
        StartFromCopy(() =>
        {
            if (isLost) Write(Record("a", 2, count: 1));
            stored = FindEnd();
        });
        if (compacts) Cluster.Run(program => CompactAsync(program.Store));
        Write(Record("a", 2, count: 1));

        var error = Xunit.Record.Exception(() =>
            Cluster.Run(program => Operator.ListAsync(new MultiClusterQueries(Route(program), IsLive: false).ByTagAsync(null, stored))));

        (error?.GetType()).ShouldBe(isLost ? typeof(UnknownOffsetException) : null);

        JournalPosition FindEnd() => Cluster.Run(program => Admin(program).FindEndAsync(default));

        static async Task CompactAsync(QuorumStore store)
        {
            var request = new CompactionRequest { Revision = await store.PutAsync("other", "") };
            (await store.Gateway.ProposeAsync(new(CommandKind.Compact, request), default)).IsSuccess.ShouldBeTrue();
        }
    });

    [Theory]
    [InlineData("a", false, false, true)]
    [InlineData("a", true, false, true)]
    [InlineData("a", false, true, false)]
    [InlineData("a", true, true, false)]
    [InlineData("/system/sharding/accountsCoordinator/singleton/coordinator/with/a/long/name", false, false, false)]
    [InlineData("/sharding/accountsShard/7", true, false, false)]
    public void A_start_from_the_beginning_after_deletes_needs_acceptance(
        string id, bool isRebuild, bool accepts, bool isDegraded) => Run(() =>
    {
        if (isRebuild) Start(AppendAsync, set: (options, _) => options.AcceptsDeletedEvents = accepts);
        Write(Record(id, 1, count: 2));
        Cluster.Run(program => new IdDeleter(Route(program), id, null).DeleteAsync(1, null, default));

        if (isRebuild) Operate(admin => admin.RequestResumeAsync(Name, JournalPosition.Start, default));
        else Start(AppendAsync, set: (options, _) => options.AcceptsDeletedEvents = accepts);

        ShouldBe(isDegraded ? HealthStatus.Unhealthy : HealthStatus.Healthy, isDegraded ? "AcceptsDeletedEvents" : "");
        Operate(admin => admin.RequestResumeAsync(Name, null, default));
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData("nothing")]
    [InlineData("stop and continue")]
    [InlineData("remove and continue")]
    public void Another_query_does_no_work_until_the_operator_names_it(string before) => Run(() =>
    {
        Start(AppendAsync, tag: "red");
        if (before != "nothing") Operate(admin => before[0] == 's' ? admin.StopAsync(Name, default) : admin.RemoveAsync(Name, default));
        StopHost();
        if (before != "nothing") Operate(admin => admin.RequestResumeAsync(Name, null, default));
        Write(Record("a", 1, count: 1));

        Start(AppendAsync);

        Batches.ShouldBeEmpty();
        ShouldBe(HealthStatus.Unhealthy, "does no work.*--all-events");
        Operate(admin => admin.RequestResumeAsync(Name, null, default, new QueryChoice(Tag: null)));
        Read("seen").ShouldBe("1");
        ShouldBe(HealthStatus.Healthy);
    });

    [Fact]
    public void A_higher_version_takes_over_from_a_running_replica_without_an_operator() => Run(() =>
    {
        Start(AppendAsync);
        var former = Host;

        Start(AppendAsync, tag: "red", set: (options, _) => options.Version = 1);
        Write(Record("a", 1, count: 1), Record("a", 2, count: 1, tag: "red"));
        Wait(2);

        Read("seen").ShouldBe("2");
        ShouldBe(HealthStatus.Healthy);
        former.Run(program => Application.CheckAsync(program.Services, isProjection: true)).Status.ShouldBe(HealthStatus.Degraded);
    });

    [Fact]
    public void Only_events_that_were_passed_before_a_rebuild_are_a_replay() => Run(() =>
    {
        List<string> calls = [];
        Write(Record("a", 1, count: 2));
        Start(async batch => calls.Add($"{string.Concat(batch.Events.Select(next => next.SequenceNr))} {batch.IsReplay}"));
        Operate(admin => admin.StopAsync(Name, default));
        Write(Record("a", 3, count: 1));

        Operate(admin => admin.RequestResumeAsync(Name, JournalPosition.Start, default));
        Operate(admin => admin.RequestResumeAsync(Name, JournalPosition.Start, default));

        calls.ShouldBe(["12 False", "12 True", "3 False", "123 True"]);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_handler_beyond_its_time_limit_is_cancelled_and_its_event_is_named(bool heedsToken) => Run(() =>
    {
        var hangs = true;
        Write(Record("a", 1, count: 1));
        Start(HandleAsync, set: (options, _) => options.HandlerTimeout = TimeSpan.FromSeconds(3));

        ShouldBe(HealthStatus.Degraded, "event 1 of 'a'.*HandlerTimeout of 3 s");
        (Batches.Count > 1).ShouldBe(heedsToken, "a retry must not run beside the first call");
        hangs = false;
        Wait(15);
        Read("seen").ShouldBe("1");
        ShouldBe(HealthStatus.Healthy);

        async Task HandleAsync(ProjectionBatch batch)
        {
            var time = batch.Services.GetRequiredService<TimeProvider>();
            if (hangs) await Task.Delay(TimeSpan.FromSeconds(15), time, heedsToken ? batch.CancellationToken : default);
            await AppendAsync(batch);
        }
    });

    [Fact]
    public void A_caller_waits_for_its_own_write_and_for_nothing_else() => Run(() =>
    {
        Start(HandleAsync, tag: "red");
        Write(Record("a", 1, count: 1, tag: "red"), Record("a", 2, count: 1), Record("b", 1, count: 1));
        var startedAt = Cluster.Now;

        WaitFor(Name, "b", seconds: 1);
        Should.Throw<TimeoutException>(() => WaitFor(Name, "a", seconds: 1)).Message.ShouldContain("'a' within 1 s");
        WaitFor(Name, "a", seconds: 10);

        Read("seen").ShouldBe("1");
        (Cluster.Now - startedAt).TotalSeconds.ShouldBeInRange(2.9, 3.2);
        foreach (var name in new[] { "other", "not a name" })
            Should.Throw<QuorumException>(() => WaitFor(name, "a", seconds: 1)).Message.ShouldContain("no projection");

        void WaitFor(string name, string id, int seconds) => Host.Run(program => program.Services.GetRequiredService<ActorSystem>()
            .ReadJournalFor<QuorumReadJournal>(QuorumReadJournal.Identifier)
            .WaitForProjectionAsync(name, id, TimeSpan.FromSeconds(seconds)));

        static async Task HandleAsync(ProjectionBatch batch)
        {
            await Task.Delay(TimeSpan.FromSeconds(3), batch.Services.GetRequiredService<TimeProvider>());
            await AppendAsync(batch);
        }
    });
}
