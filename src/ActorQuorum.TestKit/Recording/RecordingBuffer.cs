namespace ActorQuorum.TestKit.Recording;

/// <summary>
/// The slices of a recording. Without a chosen start, it keeps the first and the last slices of the run, because only the end tells which are
/// wanted. Its memory is limited.
/// </summary>
/// <param name="window">The wanted part.</param>
/// <param name="describe">Returns the current state of the cluster.</param>
internal sealed class RecordingBuffer(RecordingWindow window, Func<object> describe)
{
    private const long MaxBytes = 32 << 20;
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private readonly List<RecordedSlice> _first = [];
    private readonly Queue<RecordedSlice> _last = [];
    private RecordedSlice? _current;
    private TimeSpan _next;

    /// <summary>Returns the slice for an event, or null if the event is not wanted.</summary>
    public RecordedSlice? At(TimeSpan now)
    {
        if (now >= _next) Begin(new(now.Ticks - (now.Ticks % s_second.Ticks)));
        return _current;
    }

    /// <summary>Returns the wanted slices.</summary>
    /// <param name="isFailed">Whether the run failed.</param>
    public IReadOnlyCollection<RecordedSlice> Choose(bool isFailed) => isFailed && window.From is null ? _last : _first;

    private void Begin(TimeSpan start)
    {
        _next = start + s_second;
        _current = null;
        var from = window.From ?? TimeSpan.Zero;
        var isWanted = _next > from && start < from + window.Length && _first.Sum(slice => (long)slice.SizeBytes) < MaxBytes;
        if (!isWanted && window.From is not null) return;
        _current = new(start, describe());
        if (isWanted) _first.Add(_current);
        if (window.From is not null) return;
        _last.Enqueue(_current);

        // One slice more, because the last one ends with the run.
        while (_last.Peek().Start < start - window.Length || _last.Sum(slice => (long)slice.SizeBytes) > MaxBytes) _last.Dequeue();
    }
}
