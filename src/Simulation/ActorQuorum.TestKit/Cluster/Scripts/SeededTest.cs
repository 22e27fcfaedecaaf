using System.Runtime.CompilerServices;
using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Runtime;
using ActorQuorum.TestKit.Timelines;

namespace ActorQuorum.TestKit.Cluster.Scripts;

/// <summary>
/// Runs a user's test against a simulated cluster for one seed, and turns a failure into a <see cref="SimulationFailedException"/> with the
/// seed and the last events. It implements <see cref="SimulatedCluster.Replay"/>. The fault search (the randomized test <c>FaultSearch</c>)
/// shares its helpers.
/// </summary>
internal static class SeededTest
{
    private const int MaxPrinted = 100;

    private static readonly HashSet<string> s_printed = [];

    public static void Run(ulong seed, Func<ulong, SimulatedCluster> start, Action<SimulatedCluster> test)
    {
        ArgumentNullException.ThrowIfNull(start);
        RequireSynchronous(test);
        var cluster = Start(seed, start);
        try
        {
            test(cluster);
        }
        catch (Exception cause) when (cause is not SimulationFailedException)
        {
            WarnOfLostException(cluster);
            throw CreateFailure(cluster, UserSite.Explain(cause), cause);
        }
        finally
        {
            DisposeResources(cluster);
        }

        WarnOfLostException(cluster);

        // HasUserCode means that the test has run application code inside the simulation. A nondeterministic command handler in that code
        // can make the members' stores diverge.
        if (cluster.HasUserCode && FindDisagreement(cluster) is { } disagreement) cluster.UserHost.ReportSuspicious(disagreement);
    }

    public static void RequireSynchronous(Delegate test)
    {
        ArgumentNullException.ThrowIfNull(test);
        if (test.Method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false))
            throw new ArgumentException(
                "this function must not be async, because its exceptions would be lost: pass async code to cluster.Run", nameof(test));
    }

    public static SimulatedCluster Start(ulong seed, Func<ulong, SimulatedCluster> start)
    {
        var cluster = start(seed);
        return cluster.Seed == seed
            ? cluster
            : throw new ArgumentException($"the cluster has the seed {cluster.Seed}: start it with the given seed, {seed}", nameof(start));
    }

    public static void DisposeResources(SimulatedCluster cluster)
    {
        if (cluster.HasUserCode) cluster.UserHost.Resources.ForEach(resource => resource.Dispose());
    }

    /// <summary>
    /// Compares the stores of running nodes that have applied the same entries, and describes the first difference, or returns null. If a
    /// store cannot be read because of corrupt values, this throws in a fault search (<c>IsStrict</c>), and otherwise describes the error.
    /// </summary>
    public static string? FindDisagreement(SimulatedCluster cluster)
    {
        try
        {
            return cluster.RunningNodes.GroupBy(GetProgress)
                .Where(group => group.DistinctBy(node => node.Digest).Count() > 1)
                .Select(group => $"the members {string.Join(", ", group)} disagree about the keys at revision {group.Key.Revision}")
                .FirstOrDefault();
        }
        catch (Exception unreadable) when (!cluster.UserHost.IsStrict)
        {
            return $"the members' keys cannot be compared: {unreadable.Message}";
        }
    }

    /// <summary>Lists the keys of the running node that has applied the most.</summary>
    public static string DescribeKeys(SimulatedCluster cluster)
    {
        try
        {
            return cluster.RunningNodes.MaxBy(node => node.Revision) is { } node
                ? RemainingKeys.Describe(node.View)
                : "the keys cannot be read, because no node is running";
        }
        catch (ValueUnavailableException unreadable)
        {
            return $"the keys cannot be read: {unreadable.Message}";
        }
    }

    public static (long Index, long Revision) GetProgress(SimulatedNode node) => (node.Actors!.View.State.AppliedIndex, node.Revision);

    public static SimulationFailedException CreateFailure(SimulatedCluster cluster, string description, Exception? cause = null)
    {
        var warnings = cluster.Warnings.Where(warning => !description.Contains(warning));
        var events = cluster.HasUserCode
            ? $"{TimelineText.Render(cluster.Simulation.Timeline)}\n{DescribeKeys(cluster)}"
            : string.Join('\n', cluster.LastEvents);
        var text = FormattableString.Invariant($"""
            seed {cluster.Seed}, after {cluster.Now.TotalSeconds:0.###} s: {description}
            {string.Concat(warnings.Select(warning => $"warning: {warning}\n"))}last events:
            {events}
            to replay it: SimulatedCluster.Replay({cluster.Seed}, start, test)
            """);
        return new((long)cluster.Seed, text, cause) { Description = description };
    }

    /// <summary>Prints a warning unless it has been printed before, because many seeds of a test produce the same warning.</summary>
    public static void PrintOnce(string warning)
    {
        lock (s_printed)
            if (s_printed.Count < MaxPrinted && s_printed.Add(warning))
                Console.Error.WriteLine($"ActorQuorum.TestKit warning: {warning}");
    }

    /// <summary>Reports an exception of the user's code that nothing has observed, such as one in a task that was never awaited.</summary>
    private static void WarnOfLostException(SimulatedCluster cluster)
    {
        if (cluster.HasUserCode && cluster.UserHost.Exceptions.FindFirst() is { } lost)
            cluster.UserHost.ReportSuspicious(UnobservedExceptionTracker.Describe(lost));
    }
}
