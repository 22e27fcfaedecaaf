using ActorQuorum.Core;
using ActorQuorum.Proofs.Loads;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Programs;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// The state that the workloads and checks of a <see cref="PressureRun"/> share: the simulated cluster, the load parameters, coverage
/// counters and the violations found so far.
/// </summary>
internal sealed class PressureContext(SimulatedCluster cluster, LoadShape shape)
{
    private readonly OrderedDictionary<string, string> _violations = [];

    public SimulatedCluster Cluster => cluster;

    public LoadShape Shape => shape;

    public TimeSpan Now => cluster.Now;

    public SplitMix64 Random { get; } = new(shape.Seed ^ 0x92E5_5A2E);

    /// <summary>The simulated client processes, into which no faults are injected.</summary>
    public ProgramSet Programs { get; } = new(cluster, new() { Seed = shape.Seed, Faults = [] });

    public Dictionary<PressureEvent, long> Counts { get; } = [];

    /// <summary>When a write was last rejected for lack of space.</summary>
    public TimeSpan? RejectedAt { get; set; }

    public void Count(PressureEvent pressureEvent, long count = 1) =>
        Counts[pressureEvent] = Counts.GetValueOrDefault(pressureEvent) + count;

    public void After(TimeSpan delay, Action action) => cluster.Simulation.After(delay, action);

    /// <summary>Records the first violation of a guarantee. The run continues, so that one violation does not hide another.</summary>
    public void Report(string guarantee, FormattableString problem)
    {
        if (_violations.ContainsKey(guarantee)) return;
        cluster.TraceFault($"{guarantee} is violated");
        _violations[guarantee] = $"at {Now.TotalSeconds:F1} s, " + FormattableString.Invariant(problem);
    }

    /// <exception cref="GuaranteeViolationException">
    /// A violation was reported. The exception is named after the first one, and its message lists all of them.
    /// </exception>
    public void ThrowIfViolated()
    {
        if (_violations.Count == 0) return;
        var (guarantee, problem) = _violations.GetAt(0);
        var later = _violations.Skip(1).Select(violation => $"\nthen {violation.Key}: {violation.Value}");
        throw new GuaranteeViolationException(guarantee, $"{problem}{string.Concat(later)}\nshape: {shape}");
    }
}
