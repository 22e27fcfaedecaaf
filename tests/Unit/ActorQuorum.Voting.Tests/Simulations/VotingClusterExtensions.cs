using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.Voting.Tests.Simulations;

/// <summary>Advances a simulated broadcast election in a scripted test.</summary>
internal static class VotingClusterExtensions
{
    public static void RunFor(this VotingCluster cluster, double seconds) => cluster.Simulation.RunFor(TimeSpan.FromSeconds(seconds));

    /// <summary>Runs until a condition is true.</summary>
    /// <returns>The virtual time that it took.</returns>
    /// <exception cref="TimeoutException">The condition was not true in time.</exception>
    public static TimeSpan RunUntil(this VotingCluster cluster, Func<bool> condition, string description, double withinSeconds)
    {
        var before = cluster.Now;
        if (!cluster.Simulation.RunUntil(condition, TimeSpan.FromSeconds(withinSeconds)))
            throw new TimeoutException($"did not happen within {withinSeconds} virtual seconds: {description}\n{cluster.Describe()}");
        return cluster.Now - before;
    }

    /// <summary>Runs until exactly these nodes are running, agree on one acting master, and have each other as members.</summary>
    public static TimeSpan RunUntilAgreed(this VotingCluster cluster, double withinSeconds, string master, params string[] others)
    {
        return cluster.RunUntil(IsAgreed, $"{master} is master of {string.Join(", ", others)}", withinSeconds);

        bool IsAgreed()
        {
            if (cluster.Masters.ToArray() is not [var only] || only.Name != master) return false;
            var names = cluster.Running.Select(voter => voter.Name).Order(StringComparer.Ordinal);
            return names.SequenceEqual(others.Append(master).Order(StringComparer.Ordinal)) && cluster.IsAgreed();
        }
    }
}
