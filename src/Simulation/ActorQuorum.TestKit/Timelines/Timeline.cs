namespace ActorQuorum.TestKit.Timelines;

/// <summary>The kinds of entry in a simulation's timeline.</summary>
internal enum TimelineEntryKind
{
    /// <summary>A role change, a log line or an action of the test. Notes are ignored when two runs are compared for determinism.</summary>
    Note,
    Call,
    Lock,

    /// <summary>A fault that a fault search has injected.</summary>
    Fault,
}

/// <summary>A point in a run: its virtual time, and a sequence number that orders points with the same time.</summary>
internal readonly record struct Moment(TimeSpan Time, int Number);

/// <summary>
/// An event or an interval in a simulation's timeline. <c>Lane</c> is the name of the node or simulated application that it belongs to.
/// </summary>
internal sealed record TimelineEntry(TimelineEntryKind Kind, string Lane, string Text, Moment Start)
{
    public Moment? End { get; set; }

    public string? Result { get; set; }

    /// <summary>A hash of a call's request, for comparing two runs, because the text may be abbreviated.</summary>
    public int RequestHash { get; set; }

    public string Summary => Result is null ? Text : $"{Text} → {Result}";
}

/// <summary>
/// The human-readable history of a simulation: the calls, locks and faults of its nodes and applications, which a failed test prints. It
/// holds only text, so it does not keep the simulation in memory. When it is full, it drops the older half of its entries, except for
/// faults.
/// </summary>
internal sealed class Timeline
{
    private const int MaxEntries = 20_000;
    private const int MaxTextLength = 600;

    private readonly List<TimelineEntry> _entries = [];
    private int _moments;

    public IReadOnlyList<TimelineEntry> Entries => _entries;

    /// <summary>Whether notes are dropped. This is set while a fault is injected, because the fault has its own entry.</summary>
    public bool IsMuted { get; set; }

    /// <summary>Whether the test has ended, so that the release of its resources is not recorded.</summary>
    public bool IsClosed { get; set; }

    public TimelineEntry Begin(TimeSpan now, TimelineEntryKind kind, string lane, string text)
    {
        if (IsClosed) return new(kind, lane, text, default);
        if (_entries.Count >= MaxEntries)
        {
            var middle = _entries[^(MaxEntries / 2)].Start.Number;
            _entries.RemoveAll(old => old.Start.Number < middle && old.Kind != TimelineEntryKind.Fault);
        }

        _entries.Add(new(kind, lane, Shorten(text), new(now, _moments++)));
        return _entries[^1];
    }

    public void End(TimeSpan now, TimelineEntry entry, string? result)
    {
        if (entry.End is not null || IsClosed) return;
        entry.End = new(now, _moments++);
        entry.Result = result is null ? null : Shorten(result);
    }

    public void Note(TimeSpan now, string lane, string text)
    {
        if (!IsMuted) End(now, Begin(now, TimelineEntryKind.Note, lane, text), result: null);
    }

    private static string Shorten(string text) =>
        (text.Length > MaxTextLength ? $"{text[..MaxTextLength]}…" : text).ReplaceLineEndings(" ");
}
