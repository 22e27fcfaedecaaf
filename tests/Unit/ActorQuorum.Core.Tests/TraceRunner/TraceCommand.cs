namespace ActorQuorum.Core.Tests.TraceRunner;

/// <summary>A command line of a trace, split into words. Any word that the command does not consume is an error.</summary>
internal sealed class TraceCommand
{
    private readonly List<string> _words;

    private TraceCommand(List<string> words)
    {
        Name = words[0];
        _words = words[1..];
    }

    public string Name { get; }

    /// <summary>Splits a line at spaces. Text in parentheses stays together.</summary>
    public static TraceCommand Parse(string line)
    {
        var words = new List<string>();
        var start = 0;
        var depth = 0;
        for (var at = 0; at <= line.Length; at++)
        {
            if (at < line.Length && line[at] != ' ')
            {
                depth += line[at] switch { '(' => 1, ')' => -1, _ => 0 };
                if (depth is < 0 or > 1) throw new TraceException($"parentheses do not match in '{line}'");
                continue;
            }

            if (depth > 0 && at < line.Length) continue;
            if (at > start) words.Add(line[start..at]);
            start = at + 1;
        }

        if (depth != 0) throw new TraceException($"a parenthesis is not closed in '{line}'");
        return new(words);
    }

    public bool Flag(string word) => _words.Remove(word);

    /// <summary>Removes <c>key=value</c> if the line has it, and returns the value.</summary>
    public string? Option(string key)
    {
        var at = _words.FindIndex(w => w.StartsWith(key + "=", StringComparison.Ordinal));
        if (at < 0) return null;
        var value = _words[at][(key.Length + 1)..];
        _words.RemoveAt(at);
        return value;
    }

    public string? TryNext()
    {
        if (_words.Count == 0) return null;
        var word = _words[0];
        _words.RemoveAt(0);
        return word;
    }

    public string Next(string what) => TryNext() ?? throw new TraceException($"'{Name}' needs {what}");

    public void End()
    {
        if (_words.Count > 0) throw new TraceException($"'{Name}' has unexpected arguments: '{string.Join(' ', _words)}'");
    }
}
