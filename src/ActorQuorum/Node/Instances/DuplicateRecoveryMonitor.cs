using ActorQuorum.DataDirectories;
using ActorQuorum.Joining;
using ActorQuorum.Replicas;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// Detects split brain after disaster recovery: runs on a restored or recovered node, and reports a problem if a former member was restored
/// or recovered separately. The two nodes are not members of one cluster and exchange no messages, so this one polls the former members'
/// client addresses. It stops neither node, because only the operator knows which has the right data.
/// </summary>
internal static class DuplicateRecoveryMonitor
{
    private const string Remedy =
        "The two clusters do not share data, so save a backup of each and choose one. "
        + "Stop and reset the nodes of the cluster that you discard, and add them as members.";

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(5);

    /// <summary>Recoveries that are further apart than this are assumed to be deliberate.</summary>
    private static readonly TimeSpan s_window = TimeSpan.FromDays(1);

    /// <summary>Runs until all former members are members again, the window has passed, or the node stops.</summary>
    public static async Task RunAsync(Replica replica, IReadOnlyList<MemberInfo> former, Task nodeStopped)
    {
        while (!await nodeStopped.EndsWithinAsync(s_period).ConfigureAwait(false))
        {
            string[] addresses =
                [.. former.ExceptBy(replica.View.Members.Select(member => member.Id), old => old.Id).Select(old => old.ClientAddress)];
            if (addresses.Length == 0 || Incarnations.GetAge(replica.Storage.Incarnation, TimeProvider.System) > s_window) break;
            var clusters = await ServingCluster.FindAsync(replica.Options, addresses, tls: null, CancellationToken.None)
                .ConfigureAwait(false);

            // A recovery sets the term to the Unix time in milliseconds, so the difference between two terms is the time between the two
            // recoveries.
            Report(replica, clusters.FirstOrDefault(cluster => cluster.IsRebuilt && cluster.Id != replica.Storage.ClusterId
                && Math.Abs(cluster.Term - replica.View.Core.Term) < s_window.TotalMilliseconds));
        }

        Report(replica, null);
    }

    private static void Report(Replica replica, ServingCluster? other)
    {
        if (other is null)
        {
            replica.View.Problems.Clear(ProblemKind.RecoveredTwice);
        }
        else if (replica.View.Problems.Find(ProblemKind.RecoveredTwice) is null)
        {
            var description = $"{replica.Name} and the node at {other.Address} were both restored or recovered, and are separate clusters.";
            replica.View.Problems.Set(new(ProblemKind.RecoveredTwice, description, Remedy));
        }
    }
}
