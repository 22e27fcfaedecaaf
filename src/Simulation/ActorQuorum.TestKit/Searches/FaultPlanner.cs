using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster.UserCode;
using static ActorQuorum.TestKit.Searches.FaultEffect;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// Plans the faults of each seed of a <see cref="FaultSearch"/>, so that the default number of seeds covers all <i>call sites</i>: the
/// places where the user's application calls the cluster.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>A baseline run without faults has listed the call sites and counted their calls.</item>
/// <item>Each seed takes one <see cref="FaultEffect"/> from a fixed cycle, because one kind of fault can mask the bugs of another (swarm
/// testing).</item>
/// <item>Each effect visits the call sites in a fixed order (<see cref="FaultTargets"/>). A seed continues where the previous seed with
/// that effect stopped.</item>
/// <item>The seed's remaining faults hit the same targets again, which disrupts the retry or the replica that has taken over.</item>
/// </list>
/// A plan depends only on the seed and on the baseline run, so a single seed can be replayed without the seeds before it.
/// </remarks>
/// <param name="allowed">The kinds of fault to use.</param>
/// <param name="duration">The period in which faults can begin.</param>
/// <param name="baseline">The call sites of the baseline run, in the order of their first calls.</param>
internal sealed class FaultPlanner(SearchFaults allowed, TimeSpan duration, IReadOnlyList<SiteCalls> baseline)
{
    /// <summary>About three faults fit into the default duration if each outlasts a lease or a request timeout.</summary>
    private const int FaultsPerSeed = 3;
    private const int MaxTargetsPerSeed = 6;
    private const int FaultsPerStorm = 10;
    private const ulong MaxOccurrences = 1_000_000;

    /// <summary>
    /// The effects of consecutive seeds. Null stands for a <i>storm</i>, a seed in which all allowed effects overlap. Effects that often
    /// expose bugs appear several times.
    /// </summary>
    private static readonly FaultEffect?[] s_cycle =
    [
        DropResponses, Kill, Pause, Disconnect, DisconnectWithNode, DropRequests, Stop, null,
        DropResponses, Kill, Pause, Outage, Kill, DropAllResponses, Pause,
    ];

    /// <summary>The cycle for applications that write while they hold a lock, a lease or a leadership, and so need a fence.</summary>
    private static readonly FaultEffect?[] s_cycleForHolders =
    [
        DropResponses, Kill, Pause, Disconnect, Takeover, LateWrite, DisconnectWithNode, DropRequests, Stop, null,
        DropResponses, Kill, Takeover, Outage, LateWrite, Takeover, DropAllResponses, Pause,
    ];

    private readonly FaultEffect?[] _cycle = ChooseCycle(allowed, baseline);

    /// <summary>The effects that can begin at any moment.</summary>
    private readonly FaultEffect[] _effects =
        [.. Enum.GetValues<FaultEffect>().Where(effect => allowed.HasFlag(effect.GetKind()) && !effect.NeedsHolder())];
    private readonly HashSet<CallSite> _baselineSites = [.. baseline.Select(calls => calls.Site)];

    public bool IsInBaseline(CallSite site) => _baselineSites.Contains(site);

    public List<PlannedFault> Plan(ulong seed)
    {
        if (_effects.Length == 0) return [];
        var random = new SplitMix64(seed ^ 0xFA17_5EED);

        // The seed's position in the cycle selects the effect. The number of earlier seeds with the same effect then selects the targets,
        // so that each of these seeds continues with the next call sites.
        var (cycles, position) = Math.DivRem(unchecked(seed - 1), (ulong)_cycle.Length);
        var effect = _cycle[position];
        var occurrencesPerCycle = _cycle.Count(other => other == effect);
        var earlierOccurrences = unchecked((cycles * (ulong)occurrencesPerCycle) + (ulong)_cycle.Take((int)position)
            .Count(other => other == effect));
        var occurrence = (int)(earlierOccurrences % MaxOccurrences);
        var defaultSeedsPerEffect = occurrencesPerCycle * SearchOptions.DefaultSeeds / _cycle.Length;
        if (effect is null) return PlanStorm(occurrence, random);

        // Plan the seed's main effect. A third of the seeds then add a short fault of a single node. Such faults get no seeds of their own,
        // because the client hides most of them from the application.
        var plan = PlanSingleEffect(effect.Value, occurrence, defaultSeedsPerEffect, random);
        var nodeEffects = Array.FindAll(_effects, other => other is CrashNode or PauseNode or DisconnectNode);
        if (nodeEffects.Length == 0 || !random.OneIn(3)) return plan;
        var time = random.Between(duration / 2, duration);
        return [.. plan, new(random.Pick(nodeEffects), random.Next()) { Time = time, IsShort = true }];
    }

    /// <summary>
    /// Returns one fault of each effect in random order, as candidates for a seed in which no call has triggered a fault by
    /// <paramref name="time"/>.
    /// </summary>
    public IEnumerable<PlannedFault> PlanFallbacks(ulong seed, TimeSpan time)
    {
        var random = new SplitMix64(seed ^ 0xFA11_BACC);
        return _effects.Select(effect => new PlannedFault(effect, random.Next()) { Time = time }).OrderBy(fault => fault.Seed);
    }

    private static FaultEffect?[] ChooseCycle(SearchFaults allowed, IReadOnlyList<SiteCalls> baseline)
    {
        var cycle = HasTargets(Takeover) ? s_cycleForHolders : s_cycle;
        return [.. cycle.Where(step => step is not { } effect || (allowed.HasFlag(effect.GetKind()) && HasTargets(effect)))];

        bool HasTargets(FaultEffect effect) => !effect.NeedsHolder() || new FaultTargets(effect, baseline).PerPass > 0;
    }

    /// <summary>
    /// Chooses which of a site's calls triggers the fault. It prefers early calls, which leave time for more faults, and the last call,
    /// because no later call can repair the state that it leaves behind.
    /// </summary>
    private static int ChooseCall(int count, SplitMix64 random) => random.Below(8) switch
    {
        < 2 => 0,
        < 5 => (int)random.Below((count + 2) / 3),
        < 7 => (int)random.Below(count),
        _ => count - 1,
    };

    /// <summary>Plans a seed with one effect.</summary>
    /// <param name="effect">The effect.</param>
    /// <param name="occurrence">The number of earlier seeds with this effect.</param>
    /// <param name="defaultSeedsPerEffect">
    /// How many of the default seeds have this effect, and must together cover one pass over the targets.
    /// </param>
    /// <param name="random">The seed's random numbers.</param>
    private List<PlannedFault> PlanSingleEffect(FaultEffect effect, int occurrence, int defaultSeedsPerEffect, SplitMix64 random)
    {
        var targets = new FaultTargets(effect, baseline);
        if (targets.PerPass == 0) return [];
        var perSeed = Math.Min((targets.PerPass + defaultSeedsPerEffect - 1) / defaultSeedsPerEffect, MaxTargetsPerSeed);

        // Two thirds of the seeds that pause or disconnect a program keep their faults from overlapping, so that another replica can take
        // over. A takeover always needs that replica.
        var isExclusive = effect == Takeover || (effect is Pause or Disconnect or DisconnectWithNode && !random.OneIn(3));
        List<PlannedFault> plan = [];
        for (var index = occurrence * perSeed; index < (occurrence + 1) * perSeed; index++)
        {
            var (site, moment, calls) = targets[index];
            plan.Add(new(effect, random.Next())
            {
                Site = site, Moment = moment, SkippedCalls = ChooseCall(calls, random), IsExclusive = isExclusive,
            });
        }

        // The loop below repeats the planned faults one to three calls later. A quarter of the seeds skip that, because a single fault is
        // enough for most bugs, and a later fault can hide its effect.
        if (random.OneIn(4)) return plan;
        for (var index = 0; index < Math.Max(perSeed, FaultsPerSeed - perSeed); index++)
        {
            var gap = random.OneIn(2) ? 1 : 2 + (int)random.Below(2);
            plan.Add(plan[index] with { Seed = random.Next(), SkippedCalls = plan[index].SkippedCalls + gap });
        }

        // A fault without a site targets a call that the baseline run never made, such as one in error handling.
        if (random.OneIn(2)) plan.Add(plan[0] with { Seed = random.Next(), Site = null, SkippedCalls = 0 });
        return plan;
    }

    /// <summary>
    /// Plans a storm: many overlapping faults with random effects. Storms cycle through all call sites, beginning with those that the other
    /// seeds seldom target: lease calls first, and then other calls that a library makes by itself.
    /// </summary>
    private List<PlannedFault> PlanStorm(int occurrence, SplitMix64 random)
    {
        List<PlannedFault> plan = [];
        var sites = baseline.Where(calls => calls.Started > 0 && calls.Site.Kind != CallKind.Wait)
            .OrderBy(calls => (calls.Site.Kind != CallKind.Lease, FaultTargets.IsApplicationWork(calls))).ToList();
        while (plan.Count < FaultsPerStorm)
        {
            var fault = new PlannedFault(random.Pick(_effects), random.Next()) { IsShort = !random.OneIn(3) };

            // Once the plan has as many faults as there are sites, half of the further faults start at a random time instead of at a call.
            if (sites.Count == 0 || (plan.Count >= sites.Count && random.OneIn(2)))
            {
                plan.Add(fault with { Time = random.Below(duration) });
                continue;
            }

            var calls = sites[((occurrence * FaultsPerStorm) + plan.Count) % sites.Count];
            var moment = (CallMoment)random.Below(3);
            plan.Add(fault with { Site = calls.Site, Moment = moment, SkippedCalls = (int)random.Below(calls.Started) });
        }

        return plan;
    }
}
