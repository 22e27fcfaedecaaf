using System.Runtime.CompilerServices;

namespace ActorQuorum.TestKit.Cluster.Scripts;

/// <summary>Runs a user's test with one seed, and describes its failure.</summary>
internal static class SeededTest
{
    public static void Run(ulong seed, Func<ulong, SimulatedCluster> start, Action<SimulatedCluster> test)
    {
        ArgumentNullException.ThrowIfNull(start);
        ArgumentNullException.ThrowIfNull(test);
        if (test.Method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false))
            throw new ArgumentException("the failure of an async test would be lost: pass async code to cluster.Run", nameof(test));
        var cluster = start(seed);
        if (cluster.Seed != seed)
            throw new ArgumentException($"the cluster has the seed {cluster.Seed}: start it with the given seed, {seed}", nameof(start));
        try
        {
            test(cluster);
        }
        catch (Exception cause) when (cause is not SimulationFailedException)
        {
            throw CreateFailure(cluster, cause.Message, cause);
        }
    }

    public static SimulationFailedException CreateFailure(SimulatedCluster cluster, string description, Exception? cause = null)
    {
        var text = FormattableString.Invariant($"""
            seed {cluster.Seed}, after {cluster.Now.TotalSeconds:0.###} s: {description}
            last events:
            {string.Join('\n', cluster.LastEvents)}
            to replay it: SimulatedCluster.Replay({cluster.Seed}, start, test)
            """);
        return new((long)cluster.Seed, text, cause);
    }
}
