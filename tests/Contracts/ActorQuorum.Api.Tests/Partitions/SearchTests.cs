using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;
using Xunit.Abstractions;

namespace ActorQuorum.Api.Tests.Partitions;

public sealed class SearchTests(ITestOutputHelper output)
{
    public static TheoryData<string> Bugs => [.. UserBugs.All.Keys];

    internal static SearchOptions Quick => new() { Seeds = 1, Duration = TimeSpan.FromSeconds(5), SettleTime = default, Faults = default };

    [Theory]
    [MemberData(nameof(Bugs))]
    [Trait("Length", "medium")]
    public void A_bug_is_found_within_30_seeds_and_shown_with_few_faults(string bug)
    {
        var failure = Fail((cluster, faults) => UserBugs.All[bug](cluster, faults, false), new());

        output.WriteLine(failure.Message);
        failure.InnerException.ShouldBeOfType<ShouldAssertException>();
        failure.Message.Split("FAULT").Length.ShouldBeInRange(2, 4);
    }

    [Theory]
    [MemberData(nameof(Bugs))]
    [Trait("Length", "medium")]
    public void Its_correction_passes(string bug) =>
        FaultSearch.Run((cluster, faults) => UserBugs.All[bug](cluster, faults, true), new() { Seeds = 16 });

    [Fact]
    public void A_test_must_try_the_faults() => Fail((cluster, _) => cluster.StartProgram("app")).Message.ShouldContain("faults.Run");

    [Fact]
    public void A_deadlock_names_who_holds_and_who_waits() => Fail((cluster, faults) =>
    {
        foreach (var (name, first, second) in new[] { ("ann", "stock", "prices"), ("bob", "prices", "stock") })
        {
            cluster.StartProgram(name, async program =>
            {
                await using var outer = await program.Locks.AcquireAsync(first);
                await Task.Delay(TimeSpan.FromSeconds(1), program.Time);
                await using var inner = await program.Locks.AcquireAsync(second);
            });
        }

        faults.Run();
    }, Quick with { Timeout = default }).Message.ShouldContain(
        "ann holds the lock 'stock', and waits for the lock 'prices'\nbob holds the lock 'prices', and waits for the lock 'stock'");

    [Fact]
    public void The_report_shows_a_contended_lock_without_its_watch() => Fail((cluster, faults) =>
    {
        foreach (var name in new[] { "ann", "bob" })
        {
            cluster.StartProgram(name, async program =>
            {
                await using var held = await program.Locks.AcquireAsync("stock");
                await Task.Delay(TimeSpan.FromSeconds(1), program.Time);
            });
        }

        faults.Run();
        throw new InvalidOperationException("show the report");
    }, Quick).Message.ShouldNotContain("stock/");

    [Fact]
    public void The_report_shows_a_write_that_a_lock_fences() => Fail(Alone(async program =>
    {
        await using var held = await program.Locks.AcquireAsync("stock");
        await program.Store.CommitAsync(new Stores.StoreTransaction().When(held.StillHeld).Put("count", "7"));
        throw new InvalidOperationException("show the report");
    })).Message.ShouldContain("app: commit put 'count' = '7' if");

    [Fact]
    public void A_cancellation_names_its_line() => Fail(Alone(async program =>
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1), program.Time);
        await Task.Delay(TimeSpan.FromSeconds(2), program.Time, timeout.Token);
    })).Message.Split('\n')[0].ShouldMatch("TaskCanceledException was thrown at .*SearchTests.cs:line ");

    [Fact]
    public void A_polling_loop_does_not_push_earlier_calls_out_of_the_report()
    {
        var report = Fail(Alone(async program =>
        {
            await program.Store.PutAsync("request", "sent");
            while (await program.Store.GetAsync("reply") is null)
            {
                await program.Store.PutAsync("alive", "yes");
                await Task.Delay(TimeSpan.FromSeconds(0.1), program.Time);
            }
        }), Quick with { Timeout = default }).Message;

        report.ShouldContain("put 'request'");
        report.ShouldMatch(@"… \d\d more lines like those above");
        report.Split("get 'reply'").Length.ShouldBeLessThan(5);
    }

    internal static SearchSummary Summarize(Action<SimulatedCluster, SeededFaults> test, SearchOptions options)
    {
        SearchSummary? summary = null;
        FaultSearch.Run(test, options with { OnPassed = passed => summary = passed });
        return summary.ShouldNotBeNull();
    }

    internal static SimulationFailedException Fail(Action<SimulatedCluster, SeededFaults> test, SearchOptions? options = null) =>
        Should.Throw<SimulationFailedException>(() => FaultSearch.Run(test, options ?? Quick));

    internal static Action<SimulatedCluster, SeededFaults> Alone(Func<ProgramContext, Task> main) => (cluster, faults) =>
    {
        cluster.StartProgram("app", main);
        faults.Run();
    };
}
