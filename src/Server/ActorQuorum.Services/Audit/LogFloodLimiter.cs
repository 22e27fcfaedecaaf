using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Audit;

/// <summary>
/// Rate-limits the audit log and the slow-request log. In each minute, the first ten distinct subjects of each kind of event are logged
/// individually, and all further events are counted and summarized when the minute ends.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="maxKinds">The maximum number of kinds tracked per minute. Events of further kinds share one count.</param>
/// <param name="log">Receives a summary for each kind, with the number of suppressed events.</param>
/// <param name="level">The level of the summaries.</param>
internal sealed class LogFloodLimiter(TimeProvider time, int maxKinds, ILogger log, LogLevel level) : IDisposable
{
    public const string OtherKinds = "other events";
    private const int MaxSubjects = 10;

    public static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private Dictionary<string, KindCounter> _kinds = [];
    private ITimer? _timer;

    /// <summary>Returns true if the caller should log the event. Otherwise the event is counted for the summary.</summary>
    public bool ShouldLog(string kind, string subject = "")
    {
        lock (_gate)
        {
            _timer ??= time.CreateTimer(static self => ((LogFloodLimiter)self!).EndPeriod(), this, Period, Timeout.InfiniteTimeSpan);
            var isTracked = _kinds.Count < maxKinds || _kinds.ContainsKey(kind);
            var counter = CollectionsMarshal.GetValueRefOrAddDefault(_kinds, isTracked ? kind : OtherKinds, out _) ??= new();
            if (isTracked && counter.Subjects.Count < MaxSubjects && counter.Subjects.Add(subject)) return true;
            counter.Suppressed++;
            return false;
        }
    }

    public void Dispose() => EndPeriod();

    private void EndPeriod()
    {
        Dictionary<string, KindCounter> kinds;
        lock (_gate)
        {
            _timer?.Dispose();
            _timer = null;
            kinds = _kinds;
            _kinds = [];
        }

        foreach (var (kind, counter) in kinds.Where(kind => kind.Value.Suppressed > 0))
            log.Log(level, "{Count} more in the last minute: {Kind}", counter.Suppressed, kind);
    }

    private sealed class KindCounter
    {
        public HashSet<string> Subjects { get; } = [];

        public long Suppressed { get; set; }
    }
}
