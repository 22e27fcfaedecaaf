namespace ActorQuorum.TestKit.Timelines;

internal enum StoryKind
{
    /// <summary>A change of a role, a line of a log, or an action of the test. Two runs are not compared by these.</summary>
    Note,
    Call,
    Lock,

    /// <summary>A fault that a search has drawn.</summary>
    Fault,
}

/// <summary>A time, and a position among all moments of a run.</summary>
internal readonly record struct Moment(TimeSpan Time, int Number);

/// <summary>Something that has happened to a node or a program, which is its lane.</summary>
internal sealed record TimelineEntry(StoryKind Kind, string Lane, string Text, Moment Start)
{
    public Moment? End { get; set; }

    public string? Result { get; set; }

    /// <summary>A hash of the data, because the text can leave some out.</summary>
    public int Data { get; set; }

    public string Summary => Result is null ? Text : $"{Text} → {Result}";
}

/// <summary>The story of a run, as a user reads it. It has only text, so it keeps no run in memory.</summary>
internal sealed class Timeline
{
    private const int MaxEntries = 20_000;
    private const int MaxTextLength = 400;

    private readonly List<TimelineEntry> _entries = [];
    private int _moments;

    public IReadOnlyList<TimelineEntry> Entries => _entries;

    /// <summary>Whether notes are dropped, because their cause has its own entry.</summary>
    public bool IsMuted { get; set; }

    public TimelineEntry Begin(TimeSpan now, StoryKind kind, string lane, string text)
    {
        if (_entries.Count >= MaxEntries)
        {
            var middle = _entries[^(MaxEntries / 2)].Start.Number;
            _entries.RemoveAll(old => old.Start.Number < middle && old.Kind != StoryKind.Fault);
        }

        _entries.Add(new(kind, lane, Shorten(text), new(now, _moments++)));
        return _entries[^1];
    }

    public void End(TimeSpan now, TimelineEntry entry, string? result)
    {
        if (entry.End is not null) return;
        entry.End = new(now, _moments++);
        entry.Result = result is null ? null : Shorten(result);
    }

    public void Note(TimeSpan now, StoryKind kind, string lane, string text)
    {
        if (!IsMuted) End(now, Begin(now, kind, lane, text), result: null);
    }

    private static string Shorten(string text) =>
        (text.Length > MaxTextLength ? $"{text[..MaxTextLength]}…" : text).ReplaceLineEndings(" ");
}
