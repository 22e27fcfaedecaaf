using System.Runtime.CompilerServices;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Scripts;
using ActorQuorum.TestKit.Runtime;
using ActorQuorum.TestKit.Timelines;

namespace ActorQuorum.TestKit.Searches;

/// <summary>Why a seed of a <see cref="FaultSearch"/> has failed.</summary>
internal sealed record SeedFailure(string Description, Exception? Cause)
{
    /// <summary>
    /// A signature that is equal for failures of the same bug, regardless of their values and times. Shrinking uses it to recognize the
    /// same failure.
    /// </summary>
    public string Kind => Cause is null ? Description.Split('\n')[0] : $"{Cause.GetType()} {UserSite.Of(Cause)}";
}

/// <summary>
/// The result of running a user's test once with one seed in a <see cref="FaultSearch"/>. It does not reference the cluster, so that the
/// cluster can be garbage collected.
/// </summary>
internal sealed record SeedOutcome(
    ulong Seed, List<string> Names, Timeline Timeline, RunCoverage Coverage, UnobservedExceptionTracker Exceptions)
{
    private static readonly TimeSpan s_maxCatchUp = TimeSpan.FromSeconds(30);

    public SeedFailure? Failure { get; init; }

    public List<PlannedFault> Faults => Coverage.Faults;

    /// <inheritdoc cref="Statics.StaticStateMonitor.SharedMutex"/>
    public string? SharedMutex { get; init; }

    /// <summary>The keys at the end of a run whose test has failed.</summary>
    public string? Keys { get; init; }

    /// <summary>A hash of the store's contents at the end of a successful run.</summary>
    public string? StoreDigest { get; init; }

    /// <summary>
    /// Runs the test with the planned faults of a seed, or with the faults in <paramref name="only"/> if that is not null.
    /// </summary>
    public static SeedOutcome Run(SearchContext search, ulong seed, IReadOnlyList<PlannedFault>? only)
    {
        var (outcome, cluster) = RunCluster(search, seed, only);

        // An unobserved exception fails a run that has otherwise passed. If the run has already failed, the exception is only appended as a
        // possible explanation, because the run was cut short and might have awaited it later.
        if (outcome.Exceptions.FindFirst(search.Options.Tolerates, cluster, search.Test) is not { } unobserved) return outcome;
        var description = UnobservedExceptionTracker.Describe(unobserved);
        return outcome with
        {
            Failure = outcome.Failure is { } failure
                ? failure with { Description = $"{failure.Description}\nearlier, {description}" }
                : new(description, unobserved.Error),
        };
    }

    /// <summary>Returns the first difference to another run of the same seed, or null.</summary>
    public string? FindDifference(SeedOutcome again)
    {
        var first = Timeline.Entries.Where(entry => entry.Kind != TimelineEntryKind.Note).ToList();
        var second = again.Timeline.Entries.Where(entry => entry.Kind != TimelineEntryKind.Note).ToList();
        for (var index = 0; index < Math.Max(first.Count, second.Count); index++)
        {
            var one = Describe(first.ElementAtOrDefault(index));
            var other = Describe(second.ElementAtOrDefault(index));
            if (one != other) return $"first:{one}\nthen: {other}";
            if (first[index].RequestHash != second[index].RequestHash)
                return $"the data or the idempotency key of this call differs:\n{one}";
        }

        return Failure?.Kind != again.Failure?.Kind ? $"only one run has this failure: {(again.Failure ?? Failure)!.Description}"
            : StoreDigest != again.StoreDigest ? "the calls are the same, but the keys differ at the end"
            : null;

        static string Describe(TimelineEntry? entry) =>
            entry is null ? " nothing" : TimelineText.Format(entry.Start.Time, $"{entry.Lane}: {entry.Text}");
    }

    /// <summary>
    /// Runs the test in a new cluster. This is a separate, non-inlined method so that the cluster and its unawaited tasks become
    /// unreachable when it returns, unless the test keeps them.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static (SeedOutcome Outcome, WeakReference Cluster) RunCluster(
        SearchContext search, ulong seed, IReadOnlyList<PlannedFault>? only)
    {
        var options = search.Options;
        var cluster = SeededTest.Start(seed, options.Start);
        var host = cluster.UserHost;
        host.IsStrict = true;
        host.Thread.IgnoresRealTimers = true;
        host.Tolerates = options.Tolerates;
        host.Statics = search.Statics;
        search.Statics.BeginRun();
        var faults = new SeededFaults(cluster, search, only);
        SeedFailure? failure;
        try
        {
            cluster.RunUntilConverged(options.Timeout.TotalSeconds + s_maxCatchUp.TotalSeconds);
            search.Test(cluster, faults);
            failure = faults.HasRun ? CompareMembers(cluster) : new("no fault was injected: call faults.Run() before the check", null);
        }
        catch (SimulationFailedException known)
        {
            failure = new(known.Description ?? known.Message, known.InnerException);
        }
        catch (Exception error)
        {
            // A check can throw anything.
            failure = new(UserSite.Explain(error), error);
        }

        var timeline = cluster.Simulation.Timeline;
        timeline.IsMuted = false;
        timeline.Note(cluster.Now, "test", "ends");
        var outcome = new SeedOutcome(seed, [.. cluster.Names], timeline, faults.Coverage, host.Exceptions)
        {
            Failure = failure, SharedMutex = search.Statics.SharedMutex,
            StoreDigest = failure is null ? cluster.Leader?.Digest : null, Keys = failure is null ? null : SeededTest.DescribeKeys(cluster),
        };
        timeline.IsClosed = true;
        SeededTest.DisposeResources(cluster);
        return (outcome, new(cluster));
    }

    private static SeedFailure? CompareMembers(SimulatedCluster cluster)
    {
        var running = cluster.RunningNodes;
        cluster.TryRunUntil(() => running.DistinctBy(SeededTest.GetProgress).Count() <= 1, s_maxCatchUp);
        return SeededTest.FindDisagreement(cluster) is { } disagreement ? new(disagreement, null) : null;
    }
}
