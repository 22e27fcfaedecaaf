using ActorQuorum.Journals.PersistenceIds;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>Each projection receives the notice of an erasure once and in order, and the journal then forgets the persistence ID.</summary>
[Trait("Kind", "gate")]
public sealed class ProjectionNoticeTests : ProjectionFixture
{
    private static async Task NoteAsync(ErasureNotice notice) =>
        notice.Transaction.Put("seen", $"{(await notice.Store.GetAsync("seen"))?.Value}[{notice.PersistenceId}]");

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    public void An_idle_projection_gets_the_notice_which_is_then_deleted(int idLength) => Run(() =>
    {
        var id = new string('a', idLength);
        Write(Record(id, 1, count: 2, tag: "red"));
        Start(AppendAsync, tag: "red", set: (options, _) => options.OnErased = NoteAsync);

        var erased = Erase(id);
        Count('g').ShouldBe(1);
        Wait(4);

        erased.Remains.ShouldNotContain(Name);
        (Read("seen"), Count('g')).ShouldBe(($"12[{id}]", 0));
        Batches.ShouldBe([2]);
        ShouldBe(HealthStatus.Healthy);
    });

    [Fact]
    public void A_notice_lies_between_the_two_lives_of_an_id_and_survives_a_failing_callback() => Run(() =>
    {
        var fails = true;
        Write(Record("a", 1, count: 2));
        Start(AppendAsync, set: (options, _) => options.OnErased = notice => fails ? throw new IOException("no") : NoteAsync(notice));

        Erase("a");
        Write(Record("a", 1, count: 1));
        Wait(3);
        ShouldBe(HealthStatus.Degraded, "the erasure of 'a'");
        Cluster.Run(program => Admin(program).DescribeAsync(Name, default)).Next!.Value.IsErasureNotice.ShouldBeTrue();
        fails = false;
        Wait(3);

        Read("seen").ShouldBe("12[a]1");
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_slow_batch_comes_before_the_notice_and_is_a_defect_without_a_callback(bool hasCallback) => Run(() =>
    {
        Start(HandleAsync, set: (options, _) => options.OnErased = hasCallback ? NoteAsync : null);
        Write(Record("a", 1, count: 1));

        var erased = Host.Run(program => new JournalAdmin(program.Services.GetRequiredService<ActorSystem>()).EraseAsync("a"));
        Wait(8);

        (erased.OvertakenProjections.Count, erased.ProjectionsWithoutCallback.Count).ShouldBe(hasCallback ? (0, 0) : (1, 1));
        Read("seen").ShouldBe(hasCallback ? "1[a]" : "1");
        ShouldBe(hasCallback ? HealthStatus.Healthy : HealthStatus.Unhealthy);

        static async Task HandleAsync(ProjectionBatch batch)
        {
            await Task.Delay(TimeSpan.FromSeconds(4), batch.Services.GetRequiredService<TimeProvider>());
            await AppendAsync(batch);
        }
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_projection_without_a_callback_is_named_and_passes_the_notice(bool areEventsDeleted) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync);
        if (areEventsDeleted) Delete(to: 1);

        Erase("a").Remains.ShouldContain($"'{Name}' has no OnErased");
        Wait(4);

        Count('g').ShouldBe(0);
        ShouldBe(HealthStatus.Healthy);
    });

    [Theory]
    [InlineData("runs", 0)]
    [InlineData("is stopped", 1)]
    [InlineData("is down", 1)]
    [InlineData("fails", 1)]
    public void The_wait_names_a_projection_that_has_not_passed_the_notice(string state, int pending) => Run(() =>
    {
        Write(Record("a", 1, count: 1));
        Start(AppendAsync, set: (options, _) => options.OnErased = state == "fails" ? _ => throw new IOException("no") : NoteAsync);
        if (state == "is stopped") Operate(admin => admin.StopAsync(Name, default));
        if (state == "is down") StopHost();

        var erased = Cluster.Run(program => new IdEraser(Route(program), "a").EraseAsync(waitsForFiles: true, default));

        (erased.PendingProjections.Count, Count('g')).ShouldBe((pending, pending));
        erased.Remains.Contains("has not passed").ShouldBe(pending > 0);
        Operate(admin => admin.RemoveAsync(Name, default));
        Count('g').ShouldBe(0);
    });

    [Fact]
    public void Notices_beyond_the_limit_are_a_gap() => Run(() =>
    {
        Start(AppendAsync, set: (options, _) => options.OnErased = NoteAsync);
        StopHost();

        foreach (var id in "abcd") Erase($"{id}");
        Start(AppendAsync, set: (options, _) => options.OnErased = NoteAsync);

        Read("seen").ShouldBe("[a][b][c]");
        ShouldBe(HealthStatus.Unhealthy, "erasure notices");
    });

    [Fact]
    public void A_projection_deletes_the_stored_hashes_of_erased_ids() => Run(() =>
    {
        Cluster.Run(program => program.Store.PutAsync(Keys.Key('f', "hash"u8).Memory, ""));

        Start(AppendAsync);

        Count('f').ShouldBe(0);
    });
}
