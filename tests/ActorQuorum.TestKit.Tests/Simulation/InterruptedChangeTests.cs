using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>Elections during a joint configuration (Raft §6). The nemesis provokes them, because they are rare otherwise.</summary>
public sealed class InterruptedChangeTests
{
    [Fact]
    public void Leaders_are_elected_during_a_joint_configuration()
    {
        var coverage = new CoverageCounts();
        for (ulong seed = 1; seed <= 20; seed++)
        {
            var run = new SimulationRun(new() { Seed = seed, Nodes = 3, Faults = Nemesis.All, Changes = true });
            coverage.Add(run.Execute().Coverage);
        }

        coverage.JointElections.ShouldBeGreaterThan(10, $"{coverage.Elections} elections, {coverage.JointChanges} changes of voters");
    }
}
