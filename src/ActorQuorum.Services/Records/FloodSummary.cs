using System.Runtime.InteropServices;

namespace ActorQuorum.Server.Records;

/// <summary>
/// Keeps repeated events from flooding a log. The first event of each kind in a minute gets its own line, up to a number of kinds. The
/// others are counted, and reported when the minute ends.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="maxKinds">The most kinds in one minute. Events of further kinds share one count.</param>
/// <param name="report">Logs a kind and its count.</param>
internal sealed class FloodSummary(TimeProvider time, int maxKinds, Action<string, long> report) : IDisposable
{
    public const string OtherKinds = "other events";
    public static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private Dictionary<string, long> _repeats = [];
    private ITimer? _timer;

    /// <summary>Returns true if the event gets its own line. Otherwise it is counted.</summary>
    public bool Admits(string kind)
    {
        lock (_gate)
        {
            _timer ??= time.CreateTimer(static self => ((FloodSummary)self!).EndPeriod(), this, Period, Timeout.InfiniteTimeSpan);
            if (_repeats.Count < maxKinds && _repeats.TryAdd(kind, 0)) return true;
            CollectionsMarshal.GetValueRefOrAddDefault(_repeats, _repeats.ContainsKey(kind) ? kind : OtherKinds, out _)++;
            return false;
        }
    }

    public void Dispose() => EndPeriod();

    private void EndPeriod()
    {
        Dictionary<string, long> repeats;
        lock (_gate)
        {
            _timer?.Dispose();
            _timer = null;
            repeats = _repeats;
            _repeats = [];
        }

        foreach (var (kind, count) in repeats.Where(repeat => repeat.Value > 0)) report(kind, count);
    }
}
