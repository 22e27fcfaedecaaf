using ActorQuorum.TestKit.Cluster.UserCode;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// Counts the calls at one call site in one run of a <see cref="FaultSearch"/>, during the period in which faults can start, and records
/// whether a fault hit the site.
/// </summary>
internal sealed class SiteCalls(CallSite site)
{
    public CallSite Site => site;

    public int Started { get; set; }

    public int Succeeded { get; set; }

    /// <summary>The calls that a program started while it held a lock, a lease or a leadership.</summary>
    public int StartedByHolder { get; set; }

    public bool IsHit { get; set; }
}

/// <summary>
/// The faults, call sites and errors that one run of a <see cref="FaultSearch"/> has exercised. It has no reference to the cluster, so that
/// the cluster can be garbage collected.
/// </summary>
internal sealed class RunCoverage
{
    private readonly OrderedDictionary<CallSite, SiteCalls> _sites = [];

    /// <summary>The call sites in the order of their first calls.</summary>
    public IReadOnlyList<SiteCalls> Sites => _sites.Values;

    /// <summary>The faults that have begun.</summary>
    public List<PlannedFault> Faults { get; } = [];

    /// <summary>The type and source line of each exception that the application caught and logged.</summary>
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
