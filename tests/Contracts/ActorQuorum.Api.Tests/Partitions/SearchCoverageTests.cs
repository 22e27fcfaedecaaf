using ActorQuorum.Client;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;
using static ActorQuorum.Api.Tests.Partitions.SearchTests;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>Faults reach the application's work, and a search that passes says how far they reached.</summary>
public sealed class SearchCoverageTests
{
    [Fact]
    [Trait("Length", "medium")]
    public void The_default_search_hits_every_call_site_with_every_kind_of_fault()
    {
        var summary = Summarize(Alone(WorkAsync), new());

        (summary.Seeds, summary.SeedsWithoutFault).ShouldBe((30, 0));
        summary.Faults.Keys.Aggregate((all, kind) => all | kind).ShouldBe(SearchFaults.All);
        summary.CallSites.ShouldBeGreaterThanOrEqualTo(5);
        summary.MissedCallSites.ShouldBeEmpty();
        new[] { summary.UnknownOutcomes, summary.Timeouts, summary.LostLocks }.ShouldAllBe(count => count > 0);
        summary.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void A_seed_has_the_same_faults_when_it_runs_alone()
    {
        Dictionary<ulong, HashSet<ulong>> hashes = new() { [1] = [], [2] = [], [3] = [] };
        Action<SimulatedCluster, SeededFaults> test = (cluster, faults) =>
        {
            Alone(WorkAsync)(cluster, faults);
            hashes[cluster.Seed].Add(cluster.TraceHash);
        };

        FaultSearch.Run(test, Quick with { Faults = SearchFaults.All, Seeds = 3 });
        FaultSearch.Run(test, Quick with { Faults = SearchFaults.All, FirstSeed = 3 });

        hashes[3].ShouldHaveSingleItem();
    }

    [Fact]
    public void A_write_can_time_out_while_its_lock_is_kept()
    {
        var summary = Summarize(Alone(WorkAsync), Quick with { Faults = SearchFaults.LostAnswers });

        summary.UnknownOutcomes.ShouldBePositive();
        summary.LostLocks.ShouldBe(0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Faults_outlast_a_long_request_timeout_unless_the_test_limits_them(bool isLimited)
    {
        var options = Quick with { Faults = SearchFaults.LostAnswers };

        var summary = Summarize(Alone(async _ =>
        {
            using var client = new QuorumClient(QuorumClientOptions.Parse("quorum.test:2379;RequestTimeout=40s"));
            await Record.ExceptionAsync(() => client.Store.PutAsync("key", "value"));
        }), isLimited ? options with { MaxFault = TimeSpan.FromSeconds(25) } : options);

        summary.UnknownOutcomes.ShouldBe(isLimited ? 0 : 1);
        summary.Warnings.ShouldBe(isLimited ? ["no call timed out. Raise SearchOptions.MaxFault above 40 s."] : []);
    }

    [Fact]
    public void A_call_after_the_faults_is_listed_with_its_line()
    {
        var summary = Summarize(Alone(async program =>
        {
            await Record.ExceptionAsync(() => program.Store.PutAsync("early", "1"));
            await Task.Delay(TimeSpan.FromSeconds(30), program.Time);
            await program.Store.PutAsync("late", "2");
        }), Quick with { Faults = SearchFaults.LostAnswers });

        summary.MissedCallSites.ShouldHaveSingleItem().ShouldStartWith("put 'late' = '2' at SearchCoverageTests.cs:line ");
        $"{summary}".ShouldContain("call sites hit: 1 of 2\n    never hit: put 'late'");
    }

    [Fact]
    public void A_search_that_did_next_to_nothing_warns()
    {
        var idle = Summarize(Alone(async _ => { }), Quick with { Faults = SearchFaults.Pauses });

        idle.SeedsWithoutFault.ShouldBe(0);
        $"{idle}".ShouldContain("warning: no program called the cluster");
        $"{Summarize(Alone(WorkAsync), Quick)}".ShouldContain("warning: no fault was injected");
    }

    private static async Task WorkAsync(ProgramContext program)
    {
        for (var order = 0; order < 3; order++)
        {
            try
            {
                await using var held = await program.Locks.AcquireAsync("orders");
                await program.Store.GetAsync($"stock/{order}");
                await program.Store.PutAsync($"invoices/{order}", "open");
                await program.Store.PutAsync($"shipments/{order}", "sent");
            }
            catch (QuorumException)
            {
                // The test only counts the errors.
            }
        }
    }
}
