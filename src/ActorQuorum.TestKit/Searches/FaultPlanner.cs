using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster.UserCode;
using static ActorQuorum.TestKit.Searches.FaultEffect;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// Chooses the faults of each seed, so that the default number of seeds covers the application's call sites.
/// <list type="number">
/// <item>A run without faults has listed the call sites, and counted their calls.</item>
/// <item>Each seed takes one effect from a fixed cycle, because one kind of fault can mask the bugs of another (swarm testing).</item>
/// <item>Each effect has a list of targets, with the most promising first. A seed continues where the previous one stopped.</item>
/// <item>The seed's remaining faults hit the same targets again, which disturbs the retry or the replica that has taken over.</item>
/// </list>
/// A plan depends only on the seed and on the run without faults, so a single seed can be replayed without the seeds before it.
/// </summary>
/// <param name="allowed">The kinds of fault to use.</param>
/// <param name="duration">The period in which faults can begin.</param>
/// <param name="survey">The call sites of the run without faults, in the order of their first calls.</param>
internal sealed class FaultPlanner(SearchFaults allowed, TimeSpan duration, IReadOnlyList<SiteCalls> survey)
{
    /// <summary>About three faults fit into the default duration if each outlasts a lease or a request timeout.</summary>
    private const int FaultsPerSeed = 3;
    private const int MaxTargetsPerSeed = 6;
    private const int FaultsPerStorm = 10;

    /// <summary>Null stands for a storm, in which all allowed effects overlap. Frequent causes of bugs appear several times.</summary>
    private static readonly FaultEffect?[] s_cycle =
    [
        DropResponses, Kill, Pause, Disconnect, DisconnectWithNode, DropRequests, Stop, null,
        DropResponses, Kill, Pause, Outage, Kill, DropAllResponses, Pause,
    ];

    private readonly FaultEffect?[] _cycle = [.. s_cycle.Where(effect => effect is null || allowed.HasFlag(effect.Value.GetKind()))];
    private readonly FaultEffect[] _effects = [.. Enum.GetValues<FaultEffect>().Where(effect => allowed.HasFlag(effect.GetKind()))];
    private readonly HashSet<CallSite> _surveyed = [.. survey.Select(calls => calls.Site)];

    public bool IsSurveyed(CallSite site) => _surveyed.Contains(site);

    public List<PlannedFault> Plan(ulong seed)
    {
        if (_effects.Length == 0) return [];
        var random = new SplitMix64(seed ^ 0xFA17_5EED);
        var (cycles, position) = Math.DivRem(unchecked(seed - 1), (ulong)_cycle.Length);
        if (_cycle[position] is not { } effect) return PlanStorm(random);

        var turnsPerCycle = _cycle.Count(other => other == effect);
        var earlierTurns = unchecked((cycles * (ulong)turnsPerCycle) + (ulong)_cycle.Take((int)position).Count(other => other == effect));
        var defaultTurns = turnsPerCycle * SearchOptions.DefaultSeeds / _cycle.Length;
        return PlanTurn(effect, earlierTurns, defaultTurns, random);
    }

    /// <summary>Returns a fault of each effect in random order, for a seed in which no call has triggered any by this time.</summary>
    public IEnumerable<PlannedFault> PlanFallbacks(ulong seed, TimeSpan time)
    {
        var random = new SplitMix64(seed ^ 0xFA11_BACC);
        return _effects.Select(effect => new PlannedFault(effect, random.Next()) { Time = time }).OrderBy(fault => fault.Seed);
    }

    /// <summary>Returns how promising a fault is at a moment of a call, with 0 for the best, or null if it adds nothing there.</summary>
    private static int? Rank(FaultEffect effect, CallKind kind, CallMoment moment) => (effect, kind, moment) switch
    {
        (DropResponses or DropAllResponses, CallKind.Write, CallMoment.Before) => 0,
        (DropAllResponses, CallKind.Lock, CallMoment.Before) => 1,
        (DropRequests, CallKind.Write or CallKind.Read, CallMoment.Before) => 0,
        (DropRequests, _, CallMoment.Before) => 1,
        (Kill, CallKind.Write, CallMoment.Before or CallMoment.After) => 0,
        (Kill, CallKind.Lock or CallKind.Read or CallKind.Watch, CallMoment.Later) => 1,
        (Pause, CallKind.Write, CallMoment.Before) => 0,
        (Pause, CallKind.Lock or CallKind.Read, CallMoment.After) => 0,
        (Pause, CallKind.Write or CallKind.Lock or CallKind.Watch, CallMoment.Later) => 1,
        (Stop, CallKind.Write, CallMoment.After) => 0,
        (Stop, CallKind.Lock or CallKind.Read or CallKind.Watch, CallMoment.Later) => 1,
        (Disconnect, CallKind.Lock, CallMoment.After) => 0,
        (Disconnect, CallKind.Write or CallKind.Read or CallKind.Watch, CallMoment.Before) => 1,
        (DisconnectWithNode, CallKind.Read or CallKind.Watch, CallMoment.After) => 0,
        (DisconnectWithNode, CallKind.Lock or CallKind.Write, CallMoment.After) => 1,
        (Outage, not CallKind.Lease, CallMoment.Before) => 0,
        _ => null,
    };

    /// <summary>Prefers early calls, which leave time for more faults, and the last call, whose damage nothing repairs.</summary>
    private static int ChooseCall(int count, SplitMix64 random) => random.Below(8) switch
    {
        < 2 => 0,
        < 5 => (int)random.Below((count + 2) / 3),
        < 7 => (int)random.Below(count),
        _ => count - 1,
    };

    private List<PlannedFault> PlanTurn(FaultEffect effect, ulong earlierTurns, int defaultTurns, SplitMix64 random)
    {
        var targets = ListTargets(effect);
        if (targets.Count == 0) return [];
        var perSeed = Math.Min((targets.Count + defaultTurns - 1) / defaultTurns, MaxTargetsPerSeed);
        var first = (int)(earlierTurns % (ulong)targets.Count) * perSeed;
        var isExclusive = effect is Pause or Disconnect or DisconnectWithNode && random.Below(3) > 0;
        List<PlannedFault> plan = [];
        for (var index = first; index < first + perSeed; index++)
        {
            var (site, moment, calls) = targets[index % targets.Count];
            plan.Add(new(effect, random.Next())
            {
                Site = site, Moment = moment, SkippedCalls = ChooseCall(calls, random), IsExclusive = isExclusive,
            });
        }

        // A single fault is enough for most bugs, and a later one can hide the damage, so some seeds repeat nothing.
        if (random.Below(4) == 0) return plan;
        for (var index = 0; index < Math.Max(perSeed, FaultsPerSeed - perSeed); index++)
        {
            var gap = random.Below(2) == 0 ? 1 : 2 + (int)random.Below(2);
            plan.Add(plan[index] with { Seed = random.Next(), SkippedCalls = plan[index].SkippedCalls + gap });
        }

        if (random.Below(2) == 0) plan.Add(plan[0] with { Seed = random.Next(), Site = null, SkippedCalls = 0 });
        return plan;
    }

    private List<PlannedFault> PlanStorm(SplitMix64 random)
    {
        List<PlannedFault> plan = [];
        var sites = survey.Where(calls => calls.Started > 0).ToList();
        while (plan.Count < FaultsPerStorm)
        {
            var fault = new PlannedFault(_effects[random.Below(_effects.Length)], random.Next()) { IsShort = random.Below(3) > 0 };
            if (sites.Count == 0 || random.Below(3) == 0)
            {
                plan.Add(fault with { Time = random.Between(TimeSpan.Zero, duration) });
                continue;
            }

            var calls = sites[(int)random.Below(sites.Count)];
            var moment = (CallMoment)random.Below(3);
            plan.Add(fault with { Site = calls.Site, Moment = moment, SkippedCalls = (int)random.Below(calls.Started) });
        }

        return plan;
    }

    /// <summary>The calls that a library makes by itself come after the application's own calls of the same rank.</summary>
    private List<(CallSite Site, CallMoment Moment, int Calls)> ListTargets(FaultEffect effect) =>
    [
        .. from calls in survey
           from moment in Enum.GetValues<CallMoment>()
           let rank = Rank(effect, calls.Site.Kind, moment)
           let count = moment == CallMoment.Before ? calls.Started : calls.Succeeded
           where rank is not null && count > 0
           orderby rank, calls.Site.IsInApplication descending
           select (calls.Site, moment, count),
    ];
}
