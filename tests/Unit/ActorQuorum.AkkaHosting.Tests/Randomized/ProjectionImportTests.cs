using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>An import does what the operator has said, and a repair leaves no actor, projection or query with a wrong state.</summary>
[Trait("Kind", "gate")]
public sealed class ProjectionImportTests : ProjectionFixture
{
    private static ExportedEvent Event(string id, int number, string tag = "red") =>
        new(new(0, id, new(number, 1, "w", "", [tag], new(4, "", [1]))));

    [Theory]
    [InlineData(ProjectionsOnImport.Reject, "1", HealthStatus.Healthy)]
    [InlineData(ProjectionsOnImport.Stop, "1", HealthStatus.Unhealthy)]
    [InlineData(ProjectionsOnImport.Deliver, "112", HealthStatus.Healthy)]
    public void An_import_into_a_journal_that_was_read_needs_a_choice(
        ProjectionsOnImport choice, string seen, HealthStatus status) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);

        var error = Xunit.Record.Exception(() => Import([Event("b", 1), Event("b", 2)], choice));
        Wait(3);

        (error?.Message.Contains($"{Name}. If the events are new") == true).ShouldBe(choice == ProjectionsOnImport.Reject);
        (Read("seen"), Count('h')).ShouldBe((seen, error is null ? 2 : 1));
        ShouldBe(status);
    });

    [Theory]
    [InlineData("has read nothing")]
    [InlineData("reads another tag")]
    [InlineData("is removed")]
    public void An_import_needs_no_choice_for_a_projection_that_it_cannot_harm(string state) => Run(() =>
    {
        if (state != "has read nothing") Write(Record("a", 1, count: 1, tag: "blue"));
        Start(AppendAsync, tag: state == "reads another tag" ? "blue" : null);
        if (state == "is removed") Operate(admin => admin.RemoveAsync(Name, default));

        Import([Event("b", 1)]).Projections.Stopped.ShouldBeEmpty();
    });

    [Fact]
    public void An_unfinished_import_resumes_without_a_choice() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        var reads = 0;
        Should.Throw<IOException>(() => Import(ReadFile(), ProjectionsOnImport.Deliver));

        Import(ReadFile()).Imported.ShouldBe(2);

        Wait(3);
        Read("seen").ShouldBe("112");

        IEnumerable<ExportItem> ReadFile()
        {
            yield return ++reads == 2 ? throw new IOException("the disk is gone") : Event("b", 1);
            yield return Event("b", 2);
        }
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_repaired_id_cannot_recover_until_it_is_imported_or_erased_for_good(bool imports) => Run(() =>
    {
        Write(Record("a", 1, count: 2));
        var file = BeginRepair("a");
        Should.Throw<QuorumException>(Recover).Message.ShouldContain("erased for a repair");

        // A supervisor repeats the command.
        Erase("a", isRepair: true);
        Should.Throw<QuorumException>(Recover);
        if (imports) Import(file);
        else Erase("a");

        Recover();
        (Count('e'), Count('h')).ShouldBe(imports ? (2, 1) : (0, 0));

        void Recover() => Cluster.Run(program => IdRecovery.BeginAsync(Route(program), new Incarnation("a"), default));
    });

    [Theory]
    [InlineData("has a callback", "12", HealthStatus.Healthy)]
    [InlineData("has none", "12", HealthStatus.Unhealthy)]
    [InlineData("gets one after the erasure", "12", HealthStatus.Unhealthy)]
    [InlineData("has a replica without one", "12", HealthStatus.Unhealthy)]
    public void A_repair_reaches_only_a_projection_that_has_handled_its_notice(string state, string seen, HealthStatus status) => Run(() =>
    {
        Write(Record("a", 1, count: 2));
        Start(AppendAsync, set: state is "has none" or "gets one after the erasure" ? null : (options, _) => options.OnErased = Forget);
        if (state == "has a replica without one") Start(AppendAsync, set: (options, _) => options.Workers = 2);

        var file = BeginRepair("a");
        if (state == "gets one after the erasure")
        {
            Wait(3);
            StopHost();
            Start(AppendAsync, set: (options, _) => options.OnErased = Forget);
        }

        Import(file).Projections.Stopped.Count.ShouldBe(status == HealthStatus.Healthy ? 0 : 1);
        Wait(3);

        Batches.Sum().ShouldBe(status == HealthStatus.Healthy ? 4 : 2);
        if (state != "has a replica without one") Read("seen").ShouldBe(seen);
        ShouldBe(status);

        static async Task Forget(ErasureNotice notice) => notice.Transaction.Delete("seen");
    });

    [Fact]
    public void A_callback_that_is_gone_before_its_notice_is_a_defect() => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync, set: (options, _) => options.OnErased = _ => Task.CompletedTask);
        StopHost();
        Import(BeginRepair("a"));

        Start(AppendAsync);

        ShouldBe(HealthStatus.Unhealthy, "missed the notice");
    });

    [Theory]
    [InlineData("red", 1)]
    [InlineData("green", 0)]
    public void A_repair_that_changes_a_tag_stops_the_projections_of_the_former_tag(string tag, int stopped) => Run(() =>
    {
        Write(Record("a", 1, count: 1, tag: "red"), Record("b", 1, count: 1, tag: "green"));
        Start(AppendAsync, tag: tag);
        BeginRepair("a");

        Import([Event("a", 1, "blue")]).Projections.Stopped.Count.ShouldBe(stopped);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_projection_that_gets_a_repaired_id_without_its_deleted_events_is_degraded(bool accepts) => Run(() =>
    {
        Start(AppendAsync, set: (options, _) =>
        {
            options.OnErased = async notice => notice.Transaction.Delete("seen");
            options.AcceptsDeletedEvents = accepts;
        });
        Write(Record("a", 1, count: 3));
        Delete(to: 2);

        Import(BeginRepair("a")).Projections.Incomplete.ShouldBe([Name]);
        Wait(3);

        Read("seen").ShouldBe("3");
        ShouldBe(accepts ? HealthStatus.Healthy : HealthStatus.Unhealthy);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_reader_with_a_stored_offset_fails_at_a_repair_instead_of_counting_twice(bool hasSlices) => Run(() =>
    {
        Start(_ => Task.CompletedTask, tag: "unused");
        Write(Record("a", 1, count: 2, tag: "red"), Record("b", 1, count: 1, tag: "blue"));
        var red = Query("red", from: null).Offset;
        var blue = Query("blue", from: null).Offset;
        Write(Record("c", 1, count: 1, tag: "red"));

        Import(BeginRepair("a"));

        Query("blue", blue).Error.ShouldBeNull("a reader of another tag has seen none of the events");
        Query("red", from: null).ShouldSatisfyAllConditions(all => all.Error.ShouldBeNull(), all => all.Events.ShouldBe("c1 a1 a2"));
        var behind = Query("red", red);
        (behind.Events, behind.Error.ShouldNotBeNull().ResumeText).ShouldBe(("c1", null), "the advice must not skip an unstored event");
        var error = Query("red", behind.Offset).Error.ShouldNotBeNull();
        error.Message.ShouldContain("repair");
        Query("red", error.ResumeText.ShouldNotBeNull()).Events.ShouldBe("a1 a2");

        (string Events, string? Offset, UnknownOffsetException? Error) Query(string tag, string? from) => Host.Run(async program =>
        {
            var system = program.Services.GetRequiredService<ActorSystem>();
            var journal = system.ReadJournalFor<QuorumReadJournal>(QuorumReadJournal.Identifier);
            if (hasSlices) journal = journal.ForSlices(new(1, SliceRange.Count - 1));
            List<EventEnvelope> found = [];
            var reading = journal.CurrentEventsByTag(tag, JournalOffset.Parse(from)).RunForeach(found.Add, system.Materializer());
            var error = (await Task.WhenAny(reading)).Exception?.GetBaseException().ShouldBeOfType<UnknownOffsetException>();
            var events = string.Join(' ', found.Select(next => $"{next.PersistenceId}{next.SequenceNr}"));
            return (events, found.LastOrDefault()?.Offset.ToString(), error);
        });
    });
}
