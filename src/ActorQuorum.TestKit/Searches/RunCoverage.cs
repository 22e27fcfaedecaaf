using ActorQuorum.TestKit.Cluster.UserCode;

namespace ActorQuorum.TestKit.Searches;

/// <summary>The calls at one call site in one run. The counts cover the period in which faults can begin.</summary>
internal sealed class SiteCalls(CallSite site)
{
    public CallSite Site => site;

    public int Started { get; set; }

    public int Succeeded { get; set; }

    public bool IsHit { get; set; }
}

/// <summary>The faults, call sites and errors of one run, without any reference to the cluster.</summary>
internal sealed class RunCoverage
{
    private readonly OrderedDictionary<CallSite, SiteCalls> _sites = [];

    /// <summary>The call sites in the order of their first calls.</summary>
    public IReadOnlyList<SiteCalls> Sites => _sites.Values;

    /// <summary>The faults that have begun.</summary>
    public List<PlannedFault> Faults { get; } = [];

    /// <summary>The type and the line of each exception that the application has only logged.</summary>
    public HashSet<string> LoggedErrors { get; } = [];

    public int UnknownOutcomes { get; set; }

    public int Timeouts { get; set; }

    public int LostLocks { get; set; }

    /// <summary>The longest request timeout of the programs' clients.</summary>
    public TimeSpan RequestTimeout { get; set; }

    public SiteCalls GetOrAdd(CallSite site)
    {
        if (!_sites.TryGetValue(site, out var calls)) _sites[site] = calls = new(site);
        return calls;
    }
}
