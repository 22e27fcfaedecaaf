using System.Globalization;
using System.Text;
using ActorQuorum.TestKit.Cluster.UserCode;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// Reports what a successful <see cref="FaultSearch"/> has exercised, so that you can judge how much its passing proves.
/// <see cref="ToString"/> returns the report as text.
/// </summary>
/// <remarks>The counts are totals over all seeds, and include only what happened during <see cref="SeededFaults.Run"/>.</remarks>
public sealed class SearchSummary
{
    private const int MaxPrintedSites = 20;

    private readonly string _name;
    private readonly SearchOptions _options;
    private readonly IReadOnlyCollection<string> _staticFields;
    private readonly SortedDictionary<SearchFaults, int> _faults = [];
    private readonly OrderedDictionary<CallSite, bool> _isHit = [];
    private readonly SortedSet<string> _loggedErrors = new(StringComparer.Ordinal);
    private TimeSpan _requestTimeout;

    internal SearchSummary(string name, SearchOptions options, IReadOnlyCollection<string> staticFields)
    {
        _name = name;
        _options = options;
        _staticFields = staticFields;
    }

    /// <summary>The number of seeds that have passed.</summary>
    public int Seeds { get; private set; }

    /// <summary>The number of seeds in which no fault could begin.</summary>
    public int SeedsWithoutFault { get; private set; }

    /// <summary>The number of injected faults of each kind. A kind that was never injected is missing.</summary>
    public IReadOnlyDictionary<SearchFaults, int> Faults => _faults;

    /// <summary>The number of calls that failed with <see cref="QuorumError.OutcomeUnknown"/>.</summary>
    public int UnknownOutcomes { get; private set; }

    /// <summary>The number of calls that timed out without any effect, including those that found no leader.</summary>
    public int Timeouts { get; private set; }

    /// <summary>How often a running program lost a lock, including the lock of a leader service.</summary>
    public int LostLocks { get; private set; }

    /// <summary>The number of places from which the programs called the cluster, apart from a library's own leases.</summary>
    public int CallSites => _isHit.Count;

    /// <summary>The call sites at which no fault began, each with an example of its call and, if known, its file and line.</summary>
    public IReadOnlyList<string> MissedCallSites =>
        [.. _isHit.Keys.Where(IsMissed).OrderByDescending(site => site.IsForApplication).Select(site => $"{site}")];

    /// <summary>Reasons not to trust the result, each with its remedy.</summary>
    public IReadOnlyList<string> Warnings => [.. ListWarnings()];

    /// <inheritdoc/>
    public override string ToString()
    {
        var kinds = string.Join(", ", _faults.Select(kind => FormattableString.Invariant($"{kind.Key} {kind.Value}")));
        var missed = MissedCallSites;
        var text = new StringBuilder().Append(CultureInfo.InvariantCulture, $"""
            FaultSearch {_name}: {Seeds} seeds passed, {SeedsWithoutFault} of them without a fault
              faults: {(kinds.Length > 0 ? kinds : "none")}
              unknown outcomes: {UnknownOutcomes}, timeouts: {Timeouts}, lost locks: {LostLocks}
              call sites hit: {CallSites - missed.Count} of {CallSites}
            """);
        foreach (var site in missed.Take(MaxPrintedSites)) text.Append("\n    never hit: ").Append(site);
        if (missed.Count > MaxPrintedSites) text.Append(CultureInfo.InvariantCulture, $"\n    and {missed.Count - MaxPrintedSites} more");
        foreach (var warning in ListWarnings()) text.Append("\n  warning: ").Append(warning);
        return text.ToString();
    }

    internal void Add(RunCoverage coverage)
    {
        Seeds++;
        if (coverage.Faults.Count == 0) SeedsWithoutFault++;
        foreach (var kind in coverage.Faults.Select(fault => fault.Effect.GetKind())) _faults[kind] = _faults.GetValueOrDefault(kind) + 1;
        foreach (var calls in coverage.Sites.Where(calls => IsReported(calls.Site)))
            _isHit[calls.Site] = calls.IsHit || _isHit.GetValueOrDefault(calls.Site);
        UnknownOutcomes += coverage.UnknownOutcomes;
        _loggedErrors.UnionWith(coverage.LoggedErrors);
        Timeouts += coverage.Timeouts;
        LostLocks += coverage.LostLocks;
        if (coverage.RequestTimeout > _requestTimeout) _requestTimeout = coverage.RequestTimeout;
    }

    /// <summary>The report leaves out waits, and the leases that a library takes for itself.</summary>
    private static bool IsReported(CallSite site) => site.Kind == CallKind.Lease ? site.IsForApplication : site.Kind != CallKind.Wait;

    private bool IsMissed(CallSite site) => !(_isHit[site] || WasHitWithItsCaller(site));

    /// <summary>
    /// After an await, the stack no longer shows a method's caller. One source line, as in a retry loop, can therefore appear as two sites:
    /// one with a caller and one without. A fault at the first counts for the second too.
    /// </summary>
    private bool WasHitWithItsCaller(CallSite site) => site is { HasCaller: false, Line: not null }
        && _isHit.Any(other => other is { Value: true, Key.HasCaller: true } && other.Key.Line == site.Line);

    private IEnumerable<string> ListWarnings()
    {
        if (FindCoverageWarning() is { } coverageWarning) yield return coverageWarning;
        foreach (var error in _loggedErrors)
            yield return $"the application caught and logged the error {error}. If it is expected, allow it with SearchOptions.Tolerates.";
        foreach (var name in _staticFields)
        {
            yield return $"the programs change the static field {name}. They all share it, and it survives a kill, which can hide a bug. "
                + "Unless the field belongs to the test, make it an instance field.";
        }
    }

    private string? FindCoverageWarning()
    {
        if (CallSites == 0) return "no program called the cluster during faults.Run. Check that the test gives the programs some work.";
        if (_faults.Count == 0) return "no fault was injected, so only the order of tasks has varied. Check SearchOptions.Faults.";
        if (2 * SeedsWithoutFault > Seeds) return "most seeds had no fault. Allow more kinds in SearchOptions.Faults.";

        var ownSites = _isHit.Keys.Where(site => site.IsForApplication).ToList();
        if (2 * ownSites.Count(IsMissed) > ownSites.Count)
            return "most of your call sites were never hit. Raise SearchOptions.Seeds, or Duration if the programs reach them late.";

        var canTimeOut = (_options.Faults & (SearchFaults.Partitions | SearchFaults.LostAnswers)) != 0;
        if (!canTimeOut || UnknownOutcomes + Timeouts > 0) return null;
        return _options.GetLongestFault(_requestTimeout) <= _requestTimeout
            ? FormattableString.Invariant($"no call timed out. Raise SearchOptions.MaxFault above {_requestTimeout.TotalSeconds} s.")
            : "no call timed out, so the handling of errors is untested. Raise SearchOptions.Seeds.";
    }
}
