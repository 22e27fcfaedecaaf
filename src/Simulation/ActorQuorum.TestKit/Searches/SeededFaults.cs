using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// The faults that a <see cref="FaultSearch"/> has planned for one seed. Your test receives this object, and calls <see cref="Run"/> after
/// it has started its programs (simulated application processes) and before its assertions.
/// </summary>
public sealed class SeededFaults
{
    /// <summary>If no call has triggered a fault after this fraction of the duration, a fault is injected anyway.</summary>
    private const double FallbackFraction = 0.75;

    private readonly SimulatedCluster _cluster;
    private readonly SearchOptions _options;
    private readonly FaultInjector _injector;
    private readonly FaultTriggers _triggers;
    private readonly FaultPlanner? _planner;
    private readonly IReadOnlyList<PlannedFault> _plan;

    /// <param name="cluster">The seed's cluster.</param>
    /// <param name="search">The search.</param>
    /// <param name="only">The faults to inject, or null for those that the planner chooses.</param>
    internal SeededFaults(SimulatedCluster cluster, SearchContext search, IReadOnlyList<PlannedFault>? only)
    {
        _cluster = cluster;
        _options = search.Options;
        _injector = new(cluster, search.Options);
        _triggers = new(cluster, search, _injector);
        _planner = only is null ? search.Planner : null;
        _plan = only ?? _planner?.Plan(cluster.Seed) ?? [];
        cluster.UserHost.Observer = _triggers;
    }

    internal RunCoverage Coverage => _triggers.Coverage;

    internal bool HasRun => _triggers.HasStarted;

    /// <summary>Runs the programs under faults, then ends all faults, waits for the programs, and lets the cluster settle.</summary>
    /// <param name="until">The condition to wait for after the faults. By default, each main function must have returned.</param>
    /// <exception cref="TimeoutException">The condition was not met within <see cref="SearchOptions.Timeout"/>.</exception>
    public void Run(Func<bool>? until = null)
    {
        if (_cluster.Programs.Count == 0) throw new InvalidOperationException("there is nothing to test: start the programs first");
        _triggers.Start(_plan);
        _cluster.Simulation.After(_options.Duration * FallbackFraction, EnsureFault);
        _cluster.RunFor(_options.Duration);
        var wasIdle = !_triggers.HasSeenCalls;
        var seconds = (_options.LimitFault(TimeSpan.MaxValue) + _options.Timeout).TotalSeconds;
        _cluster.RunUntil(() => _injector.HaveAllFaultsEnded, "each stopped program has ended, and started again", seconds);
        _cluster.Simulation.Timeline.Note(_cluster.Now, "test", "the faults are over");
        _cluster.RunUntil(
            until ?? (() => _injector.HaveAllFaultsEnded && _cluster.Programs.All(program => program.IsCompleted || !program.IsRunning)),
            until is null
                ? "each main function returns. If a program runs forever, pass a condition to faults.Run"
                : "the condition of faults.Run",
            _options.Timeout.TotalSeconds);
        _cluster.RunFor(_options.SettleTime);
        _triggers.IsRecording = false;
        Coverage.RequestTimeout = _cluster.UserHost.RequestTimeout;
        if (wasIdle && _triggers.HasSeenCalls && Coverage.Faults.Count == 0 && _options.Faults != SearchFaults.None)
            throw new InvalidOperationException("the programs made their first call after the faults: raise SearchOptions.Duration");
    }

    /// <summary>Injects a fault if no call has triggered one so far, so that the seed is not wasted.</summary>
    private void EnsureFault()
    {
        if (_planner is null || Coverage.Faults.Count > 0) return;
        foreach (var fault in _planner.PlanFallbacks(_cluster.Seed, _options.Duration * FallbackFraction))
            if (_triggers.TryBeginAnywhere(fault)) return;
    }
}
