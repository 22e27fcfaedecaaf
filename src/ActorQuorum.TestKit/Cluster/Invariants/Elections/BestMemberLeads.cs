using ActorQuorum.Actors.Election;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.TestKit.Cluster.Invariants.Elections;

/// <summary>After the faults, the leadership moves to a voter with the highest priority, and stays there.</summary>
internal sealed class BestMemberLeads(SimulatedCluster cluster, Func<string, int> priorityOf)
{
    /// <summary>More than the hold after a hand-over, and the longest wait for a member that has failed to take over.</summary>
    private const double WithinSeconds = 300;

    /// <summary>Twice the time for which a member must be ready before it gets the leadership.</summary>
    private const int StableTimeouts = 20;

    private static readonly ReadOnlyMemory<byte> s_noChange = Command.Encode(CommandKind.Txn, new TxnRequest());

    /// <summary>A member with little disk space does not ask for the leadership.</summary>
    private int Highest => cluster.Members
        .Where(node => cluster.Voters.Contains(node.Name) && node.Actors!.View.DiskSpace == DiskSpace.Enough)
        .Select(node => priorityOf(node.Name)).DefaultIfEmpty().Max();

    private bool IsLedByBest => cluster.Leader is { } leader && priorityOf(leader.Name) >= Highest;

    public void Require()
    {
        for (var deadline = cluster.Now + TimeSpan.FromSeconds(WithinSeconds); !IsLedByBest; cluster.RunFor(TimeSpan.FromSeconds(1)))
        {
            if (cluster.Now > deadline) throw Violation($"no voter with priority {Highest} leads after {WithinSeconds} s");

            // Only a fast write shows that a slow disk has recovered, and the clients have stopped.
            if (cluster.Leader is { } writer && cluster.Members.Any(node => node.Core.SlowDisk is not null))
                cluster.Send(writer, RequestKind.Command, Consistency.Linearizable, s_noChange);
        }

        var leader = cluster.RunUntilLeader();
        var term = leader.Term;

        // A leader keeps a role that was handed to it for a while anyway.
        cluster.RunFor(LeaderFitness.HandOverHold + (leader.ElectionTimeout * StableTimeouts));
        if (cluster.Leader?.Term != term) throw Violation($"{leader.Name} has the highest priority, but has lost the leadership");
    }

    private GuaranteeViolationException Violation(FormattableString problem) =>
        new(nameof(BestMemberLeads), $"{FormattableString.Invariant(problem)}\n{cluster.Describe()}");
}
