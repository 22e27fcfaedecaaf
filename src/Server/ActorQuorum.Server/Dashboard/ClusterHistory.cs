using ActorQuorum.Server.Dashboard.Wire;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// A thread-safe buffer of the last hour of cluster metrics, which <see cref="HistoryRecorder"/> fills for the dashboard's charts. All
/// times are relative to the creation of this object.
/// </summary>
internal sealed class ClusterHistory(TimeProvider time)
{
    public const int MaxSamples = 360;

    public static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_maxAge = MaxSamples * Period;

    private readonly long _startedAt = time.GetTimestamp();
    private readonly Lock _gate = new();
    private readonly Queue<HistorySample> _samples = new();

    public TimeSpan Now => time.GetElapsedTime(_startedAt);

    public void Add(HistorySample sample)
    {
        lock (_gate)
        {
            if (_samples.Count == MaxSamples) _samples.Dequeue();
            _samples.Enqueue(sample);
        }
    }

    /// <summary>Returns copies of the samples taken after <paramref name="atMs"/>, oldest first, each with its current age.</summary>
    public List<HistorySample> ReadAfter(long atMs)
    {
        lock (_gate)
        {
            var now = (long)Now.TotalMilliseconds;
            var after = Math.Max(atMs, now - (long)s_maxAge.TotalMilliseconds);
            return [.. _samples.Where(each => each.AtMs > after).Select(each => new HistorySample(each) { AgeMs = now - each.AtMs })];
        }
    }
}
