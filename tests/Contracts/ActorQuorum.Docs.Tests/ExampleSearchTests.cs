using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;
using Xunit.Abstractions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Checks that each example of the manual passes a fault search, unless its page says why it cannot be searched.</summary>
/// <remarks>
/// An example passes if it ends, throws nothing but the exception of an outage, and follows the rules for simulated code. Its output is
/// checked elsewhere, against real nodes. Set <c>ACTORQUORUM_SEEDS=1..30</c> after changing an example.
/// </remarks>
[Trait("Length", "medium")]
public sealed class ExampleSearchTests(ITestOutputHelper output)
{
    /// <summary>Seed 3 pauses a program and seed 4 disconnects one. The periods are short, because the examples start at once.</summary>
    private static readonly SearchOptions s_options =
        new() { FirstSeed = 3, Seeds = 2, Duration = TimeSpan.FromSeconds(15), SettleTime = TimeSpan.FromSeconds(2) };

    public static TheoryData<string> SearchedPlaces =>
        [.. ManualExample.All.Where(example => example.IsSearched).Select(example => example.Place)];

    [Theory]
    [MemberData(nameof(SearchedPlaces))]
    public void An_example_passes_a_search(string place)
    {
        var example = ManualExample.All.Single(example => example.Place == place);
        var main = ExampleProgram.Compile(example);

        FaultSearch.Run(
            (cluster, faults) =>
            {
                using var listeners = new ExampleListeners();
                cluster.StartProgram("ann", program => ExampleProgram.RunAsync(main, program, listeners));
                if (example.HasRival) cluster.StartProgram("bob", program => ExampleProgram.RunAsync(main, program, listeners));
                if (example.FollowedPrefix is { } prefix) cluster.StartProgram("writer", program => WriteAsync(program, prefix));

                faults.Run(until: example.RunsForever ? () => true : null);
            },
            s_options with { OnPassed = summary => output.WriteLine($"{summary}") },
            place.Replace('/', '-').Replace(':', '-'));
    }

    [Fact]
    public void A_page_says_why_an_example_cannot_be_searched()
    {
        var unexplained =
            from example in ManualExample.All
            where example.Obstacles.Count > 0 && !example.Obstacles.Intersect(SearchObstacles.ListStatedOn(example.Page)).Any()
            select $"{example.Place}: say that a fault search cannot run {string.Join(" or ", example.Obstacles)}, so …";

        unexplained.ShouldBeEmpty();
    }

    [Fact]
    public void Each_reason_on_a_page_applies_to_one_of_its_examples()
    {
        var stale =
            from page in ManualExample.Pages
            from reason in SearchObstacles.ListStatedOn(page)
            where !ManualExample.All.Any(example => example.Page == page && example.Obstacles.Contains(reason))
            select $"{page}: no example has {reason}";

        stale.ShouldBeEmpty();
    }

    /// <summary>Gives an example that follows a range of keys some changes to handle.</summary>
    private static async Task WriteAsync(ProgramContext program, string prefix)
    {
        for (var i = 0; i < 3; i++)
        {
            await program.Store.PutAsync($"{prefix}written", $"{i}");
            await Task.Delay(TimeSpan.FromSeconds(5), program.Time);
        }

        await program.Store.DeleteAsync($"{prefix}written");
    }
}
