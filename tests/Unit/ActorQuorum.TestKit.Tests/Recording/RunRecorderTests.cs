using System.Text.Json;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Invariants;
using ActorQuorum.TestKit.Cluster.Recording;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Tests.Recording;

public sealed class RunRecorderTests
{
    private static readonly SimulationOptions s_options =
        new() { Seed = 4, Nodes = 3, Duration = TimeSpan.FromSeconds(5), Compacts = true, Snapshots = true, Changes = true, Leases = true };

    [Fact]
    [Trait("Length", "long")]
    public void Recording_does_not_change_a_run()
    {
        var plain = new SimulationRun(s_options).Execute();
        var recorded = new SimulationRun(s_options);
        recorded.Record(RecordingWindow.Default, CancellationToken.None).Violation.ShouldBeNull();
        recorded.Cluster.TraceHash.ShouldBe(plain.TraceHash);
        recorded.Cluster.Steps.ShouldBe(plain.Steps);
    }

    [Fact]
    [Trait("Length", "long")]
    public void The_same_seed_gives_the_same_recording()
    {
        var first = Json(s_options, RecordingWindow.Default);
        Json(s_options, RecordingWindow.Default).ShouldBe(first);
        Json(s_options with { Seed = 5 }, RecordingWindow.Default).ShouldNotBe(first);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_recording_has_the_chosen_part_of_the_run()
    {
        using var recording = JsonDocument.Parse(Json(s_options, new(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(2))));
        var slices = recording.RootElement.GetProperty("slices").EnumerateArray().ToArray();
        slices.Select(slice => slice.GetProperty("at").GetInt64()).ShouldBe([2_000_000, 3_000_000]);
        var times = slices.SelectMany(slice => slice.GetProperty("events").EnumerateArray())
            .Select(recordedEvent => recordedEvent.GetProperty("at").GetInt64()).ToArray();
        times.ShouldBeInOrder();
        times.ShouldAllBe(at => at >= 2_000_000 && at < 4_000_000);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_violated_guarantee_is_recorded_with_the_events_before_it()
    {
        var run = new SimulationRun(s_options with { Duration = TimeSpan.FromSeconds(20) });
        run.Cluster.Invariants.Add(new NoEntry200());
        var recording = run.Record(new(null, TimeSpan.FromSeconds(1)), CancellationToken.None);
        using var json = JsonDocument.Parse(Json(recording));
        json.RootElement.GetProperty("guarantee").GetString().ShouldBe(nameof(NoEntry200));
        json.RootElement.GetProperty("reason").GetString()!.ShouldContain("has entry 200");
        var end = json.RootElement.GetProperty("end").GetInt64();
        var last = json.RootElement.GetProperty("slices").EnumerateArray().Last();
        end.ShouldBeInRange(last.GetProperty("at").GetInt64(), last.GetProperty("at").GetInt64() + 1_000_000);
        last.GetProperty("events").EnumerateArray().Last().GetProperty("at").GetInt64().ShouldBe(end);
    }

    [Fact]
    [Trait("Length", "long")]
    public void A_recorded_run_can_be_cancelled()
    {
        using var cancellation = new CancellationTokenSource();
        var run = new SimulationRun(s_options);
        run.Cluster.Simulation.After(TimeSpan.FromSeconds(1), cancellation.Cancel);
        Should.Throw<OperationCanceledException>(() => run.Record(RecordingWindow.Default, cancellation.Token));
        run.Cluster.Now.ShouldBeLessThan(TimeSpan.FromSeconds(2));
    }

    [Fact]
    public void Faults_are_recorded_with_the_resulting_state()
    {
        var cluster = new SimulatedCluster(3, seed: 7);
        var leader = cluster.RunUntilLeader();
        var recorder = cluster.Record(RecordingWindow.Default);
        var put = cluster.Put(leader, "a", "b");
        cluster.RunUntil(() => put.IsEnded, "the write completes");
        cluster.Partition([leader.Name]);
        cluster.Heal();
        cluster.Crash(leader);
        cluster.RunUntilLeader();
        using var json = JsonDocument.Parse(Json(recorder.End(violation: null)));
        var events = json.RootElement.GetProperty("slices").EnumerateArray()
            .SelectMany(slice => slice.GetProperty("events").EnumerateArray()).ToArray();
        string Kind(JsonElement recordedEvent) => recordedEvent.GetProperty("is").GetString()!;
        events.Count(recordedEvent => Kind(recordedEvent) == "cut").ShouldBe(6);
        events.Count(recordedEvent => Kind(recordedEvent) == "heal").ShouldBe(1);
        var stop = events.Single(recordedEvent => Kind(recordedEvent) == "stop").GetProperty("node");
        stop.GetProperty("name").GetString().ShouldBe(leader.Name);
        stop.GetProperty("terms").EnumerateArray().Sum(run => run[1].GetInt64()).ShouldBe(leader.RecordedLog!.LastIndex);
        var elected = events.Single(
            recordedEvent => Kind(recordedEvent) == "role" && recordedEvent.GetProperty("role").GetString() == "Leader");
        elected.GetProperty("cause").GetString().ShouldBe("VotesWon");
        elected.GetProperty("votes").GetArrayLength().ShouldBe(2);
    }

    private static string Json(SimulationOptions options, RecordingWindow window) =>
        Json(new SimulationRun(options).Record(window, CancellationToken.None));

    private static string Json(RunRecording recording)
    {
        using var stream = new MemoryStream();
        recording.WriteTo(stream);
        return System.Text.Encoding.UTF8.GetString(stream.ToArray());
    }

    /// <summary>An invariant that every cluster eventually violates.</summary>
    private sealed class NoEntry200 : ClusterInvariant
    {
        public override void Changed(SimulatedNode node, CoreView before) =>
            Require(node.Core.Log.LastIndex < 200, $"{node.Name} has entry 200");
    }
}
