using System.Runtime.InteropServices;

namespace ActorQuorum.Server.Records;

/// <summary>
/// Keeps repeated events from flooding a log. In each minute, a few subjects of each kind get their own line, up to a number of kinds.
/// The others are counted, and reported when the minute ends.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="maxKinds">The most kinds in one minute. Events of further kinds share one count.</param>
/// <param name="report">Logs a kind and its count.</param>
internal sealed class FloodSummary(TimeProvider time, int maxKinds, Action<string, long> report) : IDisposable
{
    public const string OtherKinds = "other events";
    private const int MaxSubjects = 10;

    public static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private Dictionary<string, Tally> _kinds = [];
    private ITimer? _timer;

    /// <summary>Returns true if the event gets its own line. Otherwise it is counted.</summary>
    public bool Admits(string kind, string subject = "")
    {
        lock (_gate)
        {
            _timer ??= time.CreateTimer(static self => ((FloodSummary)self!).EndPeriod(), this, Period, Timeout.InfiniteTimeSpan);
            var hasRoom = _kinds.Count < maxKinds || _kinds.ContainsKey(kind);
            var tally = CollectionsMarshal.GetValueRefOrAddDefault(_kinds, hasRoom ? kind : OtherKinds, out _) ??= new();
            if (hasRoom && tally.Subjects.Count < MaxSubjects && tally.Subjects.Add(subject)) return true;
            tally.Repeats++;
            return false;
        }
    }

    public void Dispose() => EndPeriod();

    private void EndPeriod()
    {
        Dictionary<string, Tally> kinds;
        lock (_gate)
        {
            _timer?.Dispose();
            _timer = null;
            kinds = _kinds;
            _kinds = [];
        }

        foreach (var (kind, tally) in kinds.Where(kind => kind.Value.Repeats > 0)) report(kind, tally.Repeats);
    }

    private sealed class Tally
    {
        public HashSet<string> Subjects { get; } = [];

        public long Repeats { get; set; }
    }
}
