namespace ActorQuorum.TestKit.Cluster.Recording;

/// <summary>
/// Holds the one-second slices that <see cref="RunRecorder"/> records of a simulation, in bounded memory. If the window has no start time,
/// the buffer keeps both ends of the run: the first slices are shown if the run succeeds, and the last slices if it fails.
/// </summary>
internal sealed class RecordingBuffer(RecordingWindow window, Func<object> captureState)
{
    private const long MaxBytes = 32 << 20;
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private readonly List<RecordedSlice> _first = [];
    private readonly Queue<RecordedSlice> _last = [];
    private RecordedSlice? _current;
    private TimeSpan _nextSliceStart;

    /// <summary>Returns the slice for an event, or null if the event is outside the window.</summary>
    public RecordedSlice? GetSlice(TimeSpan now)
    {
        if (now >= _nextSliceStart) BeginSlice(new(now.Ticks - (now.Ticks % s_second.Ticks)));
        return _current;
    }

    /// <summary>Returns the slices to show after the run has ended.</summary>
    public IReadOnlyCollection<RecordedSlice> Choose(bool isFailed) => isFailed && window.From is null ? _last : _first;

    private void BeginSlice(TimeSpan start)
    {
        _nextSliceStart = start + s_second;
        _current = null;
        var from = window.From ?? TimeSpan.Zero;
        var isInWindow = _nextSliceStart > from && start < from + window.Length && _first.Sum(slice => (long)slice.SizeBytes) < MaxBytes;
        if (!isInWindow && window.From is not null) return;
        _current = new(start, captureState());
        if (isInWindow) _first.Add(_current);
        if (window.From is not null) return;
        _last.Enqueue(_current);

        // Keep one extra slice, because the end of the run cuts the last slice short.
        while (_last.Peek().Start < start - window.Length || _last.Sum(slice => (long)slice.SizeBytes) > MaxBytes) _last.Dequeue();
    }
}
