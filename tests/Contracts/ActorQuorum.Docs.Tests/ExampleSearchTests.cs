using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Searches;
using Xunit.Abstractions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Checks that each example of the manual passes a fault search, unless it meets a limit of the simulator.</summary>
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
                var ann = ExampleProgram.Start(cluster, "ann", main, listeners);
                if (example.HasRival) ExampleProgram.Start(cluster, "bob", main, listeners);
                if (example.FollowedPrefix is { } prefix) cluster.StartProgram("writer", program => WriteAsync(program, prefix));

                faults.Run(until: example.RunsForever ? () => true : null);
                if (!example.RunsForever && !example.RunsItsHost)
                    cluster.RunUntil(() => !ann.IsRunning, "Main returns", withinSeconds: 300);
            },
            s_options with
            {
                Start = seed => new(nodes: example.HasLocalNode ? 1 : 3, seed), OnPassed = summary => output.WriteLine($"{summary}"),
            },
            place.Replace('/', '-').Replace(':', '-'));
    }

    [Fact]
    public void The_reference_names_each_reason_why_an_example_is_not_searched()
    {
        var reference = File.ReadAllText(Path.Combine(Repository.Root, "docs/reference/testkit.md")).ReplaceLineEndings(" ");

        SearchObstacles.All.Select(obstacle => obstacle.Limit).ShouldAllBe(limit => reference.Contains(limit));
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
