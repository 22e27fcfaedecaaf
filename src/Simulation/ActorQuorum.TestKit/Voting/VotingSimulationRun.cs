using ActorQuorum.Core;
using ActorQuorum.Core.Voting;

namespace ActorQuorum.TestKit.Voting;

/// <summary>
/// One randomized, deterministic test of the broadcast election, in which nodes find each other by UDP broadcast and elect a master. First,
/// faults are injected and all invariants are checked at every step (safety). Then the faults stop, and all nodes must follow one master
/// within a time limit (liveness).
/// </summary>
public sealed class VotingSimulationRun
{
    private static readonly TimeSpan s_settleTime = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan s_restartInterval = TimeSpan.FromMilliseconds(500);
    private readonly VotingSimulationOptions _options;
    private readonly SplitMix64 _random;

    /// <summary>Creates the nodes without running them.</summary>
    public VotingSimulationRun(VotingSimulationOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options;
        _random = new(options.Seed ^ 0xE1EC_7104);
        Cluster = new(options.Seed);
        Cluster.Simulation.Trace.Writer = options.Trace;
    }

    /// <summary>The most recent events, as text.</summary>
    public IReadOnlyCollection<string> LastEvents => Cluster.Simulation.Trace.Latest;

    /// <summary>The nodes, for inspection after a failure.</summary>
    internal VotingCluster Cluster { get; }

    /// <summary>Returns the state of each node, as text.</summary>
    public string Describe() => Cluster.Describe();

    /// <summary>Runs the whole simulation.</summary>
    /// <exception cref="GuaranteeViolationException">A guarantee was violated.</exception>
    public VotingSimulationReport Execute()
    {
        // The seed chooses how the master is selected, and whether a node in a minority stops or waits.
        var metric = (VotingMetric)_random.Below(2);
        var onMinority = (OnMinority)_random.Below(2);
        VotingOptions Configure(VotingOptions options) => options with { Metric = metric, OnMinority = onMinority };
        for (var i = 1; i <= _options.Nodes; i++)
        {
            Cluster.Start($"n{i}", 8000 + (int)_random.Below(1000), Configure);
            if (_random.OneIn(4)) Cluster.Simulation.RunFor(_random.Below(TimeSpan.FromSeconds(4)));
        }

        var nemesis = new VotingNemesis(Cluster, _options.Seed, _options.Faults, Configure);
        Cluster.Simulation.RunFor(_options.Duration);
        nemesis.Stop();
        RequireMasterOfMajority();
        var settleTime = Settle(nemesis);
        Cluster.Coverage.Messages = Cluster.Network.SentBy.Values.Sum();
        return new(_options.Seed, Cluster.Simulation.Trace.Hash, Cluster.Now, settleTime, Cluster.Simulation.Steps, Cluster.Coverage);
    }

    /// <summary>Before the stopped nodes are started again, a majority that is still running must elect a master by itself.</summary>
    private void RequireMasterOfMajority()
    {
        if (Cluster.Simulation.RunUntil(() => Cluster.Masters.Any() || !Cluster.Running.Any(HasMajority), s_settleTime)) return;
        throw new GuaranteeViolationException(
            "Liveness", $"a majority has elected no master within {s_settleTime.TotalSeconds} virtual seconds\n{Cluster.Describe()}");

        bool HasMajority(SimulatedVoter voter) =>
            2 * Cluster.Running.Count(other => voter.Core.Roster.Contains(other.Self!.Id)) > voter.Core.Roster.Members.Length;
    }

    private TimeSpan Settle(VotingNemesis nemesis)
    {
        var from = Cluster.Now;
        while (Cluster.Now - from < s_settleTime)
        {
            nemesis.StartMissing();
            if (Cluster.Simulation.RunUntil(IsSettled, s_restartInterval)) return Cluster.Now - from;
        }

        throw new GuaranteeViolationException(
            "Liveness",
            $"no agreement on one master within {s_settleTime.TotalSeconds} virtual seconds after the faults ended\n{Cluster.Describe()}");
    }

    private long _nextCheckStep;

    /// <summary>Whether the nodes agree. The check is expensive, so it runs only every 50 steps.</summary>
    private bool IsSettled()
    {
        if (Cluster.Simulation.Steps < _nextCheckStep) return false;
        _nextCheckStep = Cluster.Simulation.Steps + 50;

        // Exactly one node must be running for each name, because a fault can start a second machine with the same name.
        return Cluster.Running.Select(voter => voter.Name).Distinct().Count() == Cluster.Running.Count()
            && Cluster.Running.Count() == Cluster.Voters.Select(voter => voter.Name).Distinct().Count() && Cluster.IsAgreed();
    }
}
