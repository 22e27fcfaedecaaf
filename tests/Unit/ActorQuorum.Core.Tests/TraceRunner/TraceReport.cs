namespace ActorQuorum.Core.Tests.TraceRunner;

/// <summary>
/// The output of one command: each cause, followed by its indented effects. Quiet commands only print the main events.
/// </summary>
internal sealed class TraceReport
{
    private readonly List<string> _lines = [];
    private string? _cause;

    public bool IsQuiet { get; set; }

    public IReadOnlyList<string> Take()
    {
        IReadOnlyList<string> lines = _lines.Count == 0 ? ["(nothing)"] : [.. _lines];
        _lines.Clear();
        _cause = null;
        IsQuiet = false;
        return lines;
    }

    /// <summary>Adds a line that is also printed by quiet commands.</summary>
    public void Line(string text) => _lines.Add(text);

    public void Cause(string text)
    {
        _cause = null;
        if (!IsQuiet) _lines.Add(text);
    }

    public void CauseOfEffects(string text) => _cause = text;

    public void Headline(string node, string text)
    {
        if (IsQuiet) _lines.Add($"{node} {text}");
        else Detail(text);
    }

    public void Detail(string text)
    {
        if (IsQuiet) return;
        if (_cause is not null) _lines.Add(_cause);
        _cause = null;
        _lines.Add("  " + text);
    }
}
