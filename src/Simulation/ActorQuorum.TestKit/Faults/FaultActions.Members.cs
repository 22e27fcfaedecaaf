using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Faults;

// The simulator's fault that interrupts a membership change during joint consensus.
internal sealed partial class FaultActions
{
    private static readonly TimeSpan InterruptionPeriod = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan MaxInterruptDelay = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// Starts interrupting membership changes. A joint configuration is in effect for only about a millisecond, so the fault is
    /// triggered when a follower receives one. Each follower triggers it with the same probability, so changes in larger clusters
    /// are interrupted more often.
    /// </summary>
    private void InterruptChanges(TimeSpan duration)
    {
        var end = cluster.Now + InterruptionPeriod;
        cluster.Invariants.JointConfigurationReceived = () =>
        {
            if (cluster.Now < end && random.OneIn(5))
                after(random.Below(MaxInterruptDelay), () => Interrupt(duration));
        };
    }

    /// <summary>
    /// Partitions the network during joint consensus. One side gets a majority of either the old or the new configuration, and as
    /// few voters of the other configuration as possible.
    /// </summary>
    private void Interrupt(TimeSpan duration)
    {
        if (cluster.Leader is not { } leader || leader.Core.Membership is not { IsJoint: true } members) return;
        var favorsNewVoters = random.OneIn(2);
        var (favoredVoters, otherVoters) = favorsNewVoters ? (members.Voters, members.Outgoing) : (members.Outgoing, members.Voters);
        var side = favoredVoters.Select(voter => voter.Id).Where(id => id != leader.Id)
            .OrderBy(id => otherVoters.Any(other => other.Id == id)).Take((favoredVoters.Length / 2) + 1).ToHashSet();
        if (random.OneIn(2)) TakeDown(leader, CrashMode.ProcessOnly, duration);
        Split(node => side.Contains(node.Id), duration);
    }
}
