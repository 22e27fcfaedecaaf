using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Faults;
using CliWrap.Buffered;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class SimulationRunTests
{
    [Theory]
    [Trait("Length", "long")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(7)]
    public void All_guarantees_hold_in_clusters_of_any_size(int nodes) =>
        new SimulationRun(new() { Seed = 11, Nodes = nodes, Duration = TimeSpan.FromSeconds(10) })
            .Execute().Coverage.Commits.ShouldBeGreaterThan(0);

    [Fact]
    [Trait("Length", "long")]
    public void Without_faults_almost_all_operations_succeed_under_one_leader()
    {
        var coverage = new SimulationRun(new() { Seed = 5, Faults = [], Duration = TimeSpan.FromSeconds(20) }).Execute().Coverage;
        coverage.Elections.ShouldBe(1);
        coverage.Unknown.ShouldBe(0);
        coverage.Answered.ShouldBeGreaterThan(1000);
    }

    [Fact]
    [Trait("Length", "long")]
    public void The_same_seed_gives_the_same_trace_when_runs_execute_in_parallel()
    {
        ulong Hash(ulong seed) => new SimulationRun(new() { Seed = seed, Duration = TimeSpan.FromSeconds(5) }).Execute().TraceHash;
        var expected = Hash(3);
        var hashes = new ulong[4];
        Parallel.For(0, hashes.Length, i => hashes[i] = Hash(i % 2 == 0 ? 3UL : 4UL));
        hashes[0].ShouldBe(expected);
        hashes[2].ShouldBe(expected);
        hashes[1].ShouldBe(hashes[3]);
        hashes[1].ShouldNotBe(expected);
    }

    /// <summary>
    /// Hash codes of strings differ between processes, so a trace that depends on the order of a dictionary would differ too.
    /// </summary>
    [Fact]
    [Trait("Length", "long")]
    public async Task The_same_seed_gives_the_same_trace_in_another_process()
    {
        var host = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        var other = CliWrap.Cli.Wrap(host).WithArguments([typeof(TraceProgram).Assembly.Location, "3"]).ExecuteBufferedAsync();
        var hash = TraceProgram.ComputeTraceHash(3);
        var printed = (await other).StandardOutput;
        printed.Trim().ShouldBe($"{hash}");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Length", "long")]
    public void Encoded_messages_have_the_same_effect_as_the_originals(ulong seed)
    {
        ulong ComputeTraceHash(bool isEncoded)
        {
            var run = new SimulationRun(
                new() { Seed = seed, Nodes = 3, Duration = TimeSpan.FromSeconds(10), Snapshots = true, Changes = true });
            run.Cluster.Network.EncodesMessages = isEncoded;
            return run.Execute().TraceHash;
        }

        ComputeTraceHash(isEncoded: true).ShouldBe(ComputeTraceHash(isEncoded: false));
    }

    [Fact]
    public void Writing_a_trace_as_text_does_not_change_its_hash()
    {
        using var text = new StringWriter();
        var options = new SimulationOptions { Seed = 6, Duration = TimeSpan.FromSeconds(2) };
        var silent = new SimulationRun(options).Execute().TraceHash;
        new SimulationRun(options with { Trace = text }).Execute().TraceHash.ShouldBe(silent);
        text.ToString().ShouldContain("Delivery");
    }

    [Fact]
    [Trait("Length", "long")]
    public void Each_seed_has_its_own_selection_of_faults()
    {
        Nemesis CreateNemesis(ulong seed) => new(new SimulatedCluster(3, seed), seed, Nemesis.All);
        var weights = Enumerable.Range(1, 40)
            .Select(seed => string.Join(' ', Nemesis.All.Select(CreateNemesis((ulong)seed).GetWeight)))
            .ToArray();
        weights.Distinct().Count().ShouldBe(weights.Length);
        weights.SelectMany(line => line.Split(' ')).Distinct().Order(StringComparer.Ordinal).ShouldBe(["0", "1", "2", "4", "8"]);
        Nemesis.All.Where(fault => CreateNemesis(1).GetWeight(fault) > 0).ShouldBe(CreateNemesis(1).Faults);
    }
}
