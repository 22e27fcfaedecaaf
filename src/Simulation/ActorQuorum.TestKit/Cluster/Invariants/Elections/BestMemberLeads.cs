using ActorQuorum.Actors.Election;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>
/// A liveness check for election priorities, which <see cref="SimulationRun"/> makes after the faults have ended: the leadership must move
/// to a voter with the highest priority, and stay there.
/// </summary>
internal sealed class BestMemberLeads(SimulatedCluster cluster, Func<string, int> priorityOf)
{
    /// <summary>
    /// The time limit. It must outlast two legitimate delays: the period for which a member keeps a leadership that was transferred to it,
    /// and the longest backoff after a failed transfer.
    /// </summary>
    private const double WithinSeconds = 300;

    /// <summary>
    /// For how many election timeouts the leader must then stay in office. This is twice as long as a member must be healthy before it can
    /// take over, so an unwanted transfer would show up in that time.
    /// </summary>
    private const int StableTimeouts = 20;

    private static readonly ReadOnlyMemory<byte> s_noOpCommand = Command.Encode(CommandKind.Txn, new TxnRequest());

    /// <summary>
    /// The highest priority among the voters. Members that are low on disk space are excluded, because they do not request the leadership.
    /// </summary>
    private int HighestPriority => cluster.Members
        .Where(node => cluster.Voters.Contains(node.Name) && node.Actors!.View.DiskSpace == DiskSpace.Enough)
        .Select(node => priorityOf(node.Name)).DefaultIfEmpty().Max();

    private bool IsLedByBest => cluster.Leader is { } leader && priorityOf(leader.Name) >= HighestPriority;

    /// <summary>A member remembers slow writes after its disk has recovered, and rightly gives way to others until then.</summary>
    private bool IsSlowDiskReported => cluster.Members.Any(node => node.Actors!.View.Status.GetOwnProblems().Any(IsSlowDisk));

    public void Require()
    {
        var deadline = cluster.Now + TimeSpan.FromSeconds(WithinSeconds);
        for (; !IsLedByBest || IsSlowDiskReported; cluster.RunFor(TimeSpan.FromSeconds(1)))
        {
            if (cluster.Now > deadline) throw Violation($"no healthy voter with priority {HighestPriority} leads after {WithinSeconds} s");

            // The clients have stopped, so send a no-op write: a node notices that its slow disk has recovered only when a write is fast.
            if (cluster.Leader is { } writer && cluster.Members.Any(node => node.Core.SlowDisk is not null))
                cluster.Send(writer, RequestKind.Command, Consistency.Linearizable, s_noOpCommand);
        }

        var leader = cluster.RunUntilLeader();
        var term = leader.Term;

        // Also wait out the hold period, during which a leader keeps a transferred leadership regardless of priorities.
        cluster.RunFor(LeaderEligibility.HandOverHold + (leader.ElectionTimeout * StableTimeouts));
        if (cluster.Leader?.Term != term) throw Violation($"{leader.Name} has the highest priority, but has lost the leadership");
    }

    private static bool IsSlowDisk(MemberProblem problem) => problem.Is(ProblemKind.SlowDisk);

    private GuaranteeViolationException Violation(FormattableString problem) =>
        new(nameof(BestMemberLeads), $"{FormattableString.Invariant(problem)}\n{cluster.Describe()}");
}
