using ActorQuorum.TestKit.Cluster.UserCode;
using static ActorQuorum.TestKit.Cluster.UserCode.CallKind;
using static ActorQuorum.TestKit.Searches.CallMoment;
using static ActorQuorum.TestKit.Searches.FaultEffect;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// A point at which a fault can be injected: a moment relative to a call at one call site, with the number of times that it occurred in the
/// baseline run without faults.
/// </summary>
internal readonly record struct FaultTarget(CallSite Site, CallMoment Moment, int Count);

/// <summary>
/// The infinite sequence in which a <see cref="FaultSearch"/> aims one kind of fault at the application's call sites. <i>Primary</i>
/// targets are the application's own calls at which that fault most often reveals a bug. <i>Secondary</i> targets are less promising calls,
/// and those that a library makes by itself. The sequence consists of passes, each with all primary targets and only the next few secondary
/// ones, so that a library's many calls cannot crowd out the application's.
/// </summary>
internal sealed class FaultTargets
{
    /// <summary>
    /// A library's write that occurs at least this often is assumed to be driven by the application's work, like the commit of a
    /// projection.
    /// </summary>
    private const int MinRecurringCalls = 4;

    private readonly List<FaultTarget> _primary = [];
    private readonly List<FaultTarget> _secondary = [];

    public FaultTargets(FaultEffect effect, IEnumerable<SiteCalls> baseline)
    {
        foreach (var calls in baseline)
        {
            foreach (var moment in Enum.GetValues<CallMoment>())
            {
                var target = new FaultTarget(calls.Site, moment, moment == Before ? calls.Started : calls.Succeeded);
                if (effect.NeedsHolder()) target = target with { Count = calls.StartedByHolder };
                if (target.Count == 0) continue;
                var isPrimary = IsPrimary(effect, calls.Site.Kind, moment);
                if (isPrimary && IsApplicationWork(calls)) _primary.Add(target);
                else if (isPrimary || IsSecondary(effect, calls.Site.Kind, moment)) _secondary.Add(target);
            }
        }

        _secondary = [.. _secondary.OrderByDescending(target => target.Site.IsForApplication)];
    }

    public int PerPass => _primary.Count + SecondaryPerPass;

    private int SecondaryPerPass => Math.Min(_secondary.Count, Math.Max(2, _primary.Count / 2));

    public FaultTarget this[int index]
    {
        get
        {
            var (pass, position) = Math.DivRem(index, PerPass);
            return position < _primary.Count
                ? _primary[position]
                : _secondary[((pass * SecondaryPerPass) + position - _primary.Count) % _secondary.Count];
        }
    }

    public static bool IsApplicationWork(SiteCalls calls) =>
        calls.Site.IsForApplication || (calls.Site.Kind == Write && calls.Started >= MinRecurringCalls);

    /// <summary>Whether this fault at this moment of a call often reveals a bug. The comment on each line names that bug.</summary>
    private static bool IsPrimary(FaultEffect effect, CallKind kind, CallMoment moment) => (effect, kind, moment) is
        (DropResponses or DropAllResponses, Write or Http, Before) // a retry that is not idempotent
        or (DropRequests, Write or Read, Before) // an error that is ignored, or that ends a loop
        or (Kill, Write, Before or After) or (Stop, Write, After) // two steps that are not atomic
        or (Pause, Write, Before) or (Pause, Read or SerializableRead or CallKind.Lock, After) // a decision from outdated facts
        or (Disconnect, CallKind.Lock, After) or (Disconnect, Write, Before) // work that continues without its lock
        or (DisconnectWithNode, SerializableRead or Watch, After) // outdated data that is taken for current
        or (Takeover, Write or Wait or Http, Before) or (LateWrite, Write, Before) // a write without a fence
        or (Outage, not (Lease or Wait), Before);

    private static bool IsSecondary(FaultEffect effect, CallKind kind, CallMoment moment) => (effect, kind, moment) is
        (DropAllResponses, CallKind.Lock, Before)
        or (DropRequests, not Wait, Before)
        or (Kill or Stop or Pause, not Lease, Later)
        or (Takeover, Read, Before)
        or (Kill or Stop, Read or SerializableRead, After)
        or (Disconnect, Read or SerializableRead or Watch, Before)
        or (DisconnectWithNode, Read or Write or CallKind.Lock, After);
}
