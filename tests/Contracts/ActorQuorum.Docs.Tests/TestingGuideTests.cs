using Xunit.Sdk;

namespace ActorQuorum.Docs.Tests;

/// <summary>Runs the tests that the guides in docs/testing show, and checks that they fail or pass as the text says.</summary>
[Trait("Length", "medium")]
public sealed class TestingGuideTests
{
    private const string GuestList = "class GuestList(";

    [Theory]
    [InlineData("partitions", "class ClusterTests")]
    [InlineData("application-code", "class LostResponseTests")]
    [InlineData("application-code", "class LeaderCrashTests")]
    public void A_test_of_correct_code_passes(string guide, string testClass) => ExampleTest.Run(Find(guide, testClass).Single());

    [Fact]
    public void The_partition_test_finds_the_lost_update_and_passes_after_the_fix()
    {
        var versions = Find("application-code", GuestList);

        Should.Throw<EqualException>(() => ExampleTest.Run(versions[0])).Message.ShouldContain("Actual:   \"bob\"");
        RunWith(versions[0], versions[1]);
    }

    [Fact]
    public void The_search_finds_both_bugs_and_passes_after_the_second_fix()
    {
        var versions = Find("fault-search", GuestList);
        var withCheck = versions[0].Replace(
            "await Task.Delay", "if ($\"{entry?.Value}\".Contains(name)) return;\nawait Task.Delay", StringComparison.Ordinal);

        Should.Throw<Exception>(() => ExampleTest.Run(versions[0])).Message.ShouldContain("""Actual:   ["ann", "bob", "bob"]""");
        Should.Throw<Exception>(() => ExampleTest.Run(withCheck)).Message.ShouldContain("""Actual:   ["bob"]""");
        RunWith(versions[0], versions[1]);
    }

    /// <summary>The other test projects are optimized, whereas examples are compiled like a user's Debug build.</summary>
    [Fact]
    public void In_a_Debug_build_each_caller_of_a_helper_is_a_call_site() => ExampleTest.Run("""
        using ActorQuorum.TestKit.Cluster;
        using ActorQuorum.TestKit.Searches;
        using Xunit;

        public class OrderTests
        {
            [Fact]
            public void Two_steps_are_two_sites() => FaultSearch.Run((cluster, faults) =>
            {
                cluster.StartProgram("shop", async program =>
                {
                    await SaveAsync(program, "paid");
                    await SaveAsync(program, "sent");
                });
                faults.Run();
            }, new() { Seeds = 1, Faults = SearchFaults.None, OnPassed = summary => Assert.Equal(2, summary.CallSites) });

            private static async Task SaveAsync(ProgramContext program, string state) => await program.Store.PutAsync("order", state);
        }
        """);

    [Fact]
    public void The_actor_test_finds_the_double_booking_and_passes_after_the_fix()
    {
        var faulty = Find("actors", "class PaymentTests").Single();

        Should.Throw<Exception>(() => ExampleTest.Run(faulty)).Message.ShouldContain("Collections differ");
        ExampleTest.Run(faulty.Replace("_booked.Add(pay.Number)", "!ledger.Contains(pay.Number)", StringComparison.Ordinal));
    }

    [Fact]
    public void The_search_of_the_web_application_passes() =>
        ExampleTest.Run(Find("hosts", "WebApplication.CreateBuilder").Single(), Find("hosts", "class OrderTests").Single());

    /// <summary>The test cannot run here, because WebApplicationFactory needs the application's files on disk.</summary>
    [Fact]
    public void The_test_of_the_web_service_compiles_with_its_application() =>
        ExampleTest.Compile(Find("web-services", "CreateBuilder").Single(), Find("web-services", "class DiscountTests").Single())
            .GetType("DiscountTests").ShouldNotBeNull();

    private static List<string> Find(string guide, string text) =>
    [
        .. new Page($"docs/testing/{guide}.md").Blocks.Select(block => block.Text)
            .Where(code => code.Contains(text, StringComparison.Ordinal)),
    ];

    /// <summary>Runs the test in <paramref name="file"/> against another version of the class <c>GuestList</c>.</summary>
    private static void RunWith(string file, string replacement) =>
        ExampleTest.Run(file.Replace(GuestList, "class ReplacedGuestList(", StringComparison.Ordinal), replacement);
}
