using System.Text;

namespace ActorQuorum.Core.Tests.TraceRunner;

/// <summary>A trace command, with its 1-based line number and its expected output.</summary>
internal sealed record TraceBlock(int Line, string Command, IReadOnlyList<string> Expected);

/// <summary>A trace in the format of traces/README.md.</summary>
internal sealed class TraceFile
{
    public const string Separator = "----";

    private readonly string[] _lines;

    private TraceFile(string name, string[] lines, List<TraceBlock> blocks)
    {
        Name = name;
        _lines = lines;
        Blocks = blocks;
    }

    public string Name { get; }

    public IReadOnlyList<TraceBlock> Blocks { get; }

    public static TraceFile Parse(string name, string text)
    {
        var carriageReturn = text.IndexOf('\r', StringComparison.Ordinal);
        if (carriageReturn >= 0)
            throw At(name, 1 + text.AsSpan(0, carriageReturn).Count('\n'), "the file contains a carriage return; use LF line endings");
        if (!text.EndsWith('\n')) throw At(name, 1 + text.Count(c => c == '\n'), "the last line does not end in a line feed");
        var lines = text[..^1].Split('\n');
        var blocks = new List<TraceBlock>();
        for (var at = 0; at < lines.Length; at++)
        {
            if (lines[at].Length == 0 || lines[at][0] == '#') continue;
            if (lines[at] == Separator) throw At(name, at + 1, $"'{Separator}' without a command in the line before it");
            if (at + 1 == lines.Length || lines[at + 1] != Separator)
                throw At(name, at + 1, $"the command '{lines[at]}' is not followed by a line '{Separator}'");
            var end = Array.IndexOf(lines, "", at + 2);
            if (end < 0) end = lines.Length;
            blocks.Add(new(at + 1, lines[at], lines[(at + 2)..end]));
            at = end;
        }

        if (blocks.Count == 0) throw At(name, lines.Length, "this trace has no command");
        return new(name, lines, blocks);
    }

    /// <summary>Runs all commands on a new cluster. Returns the output of each command.</summary>
    public IReadOnlyList<IReadOnlyList<string>> Run()
    {
        var interpreter = new TraceInterpreter();
        var outputs = new List<IReadOnlyList<string>>();
        foreach (var block in Blocks)
        {
            try
            {
                outputs.Add(interpreter.Run(TraceCommand.Parse(block.Command)));
            }
            catch (Exception e) when (e is TraceException or InvariantViolationException)
            {
                throw At(Name, block.Line, e.Message, e);
            }
        }

        return outputs;
    }

    public string WithOutput(IReadOnlyList<IReadOnlyList<string>> outputs)
    {
        var text = new StringBuilder();
        var copied = 0;
        for (var i = 0; i < Blocks.Count; i++)
        {
            var outputAt = Blocks[i].Line + 1;
            AppendLines(text, _lines[copied..outputAt]);
            AppendLines(text, outputs[i]);
            copied = outputAt + Blocks[i].Expected.Count;
        }

        AppendLines(text, _lines[copied..]);
        return text.ToString();
    }

    /// <summary>Returns the differences between the actual and the expected output, or null if there are none.</summary>
    public string? Differences(IReadOnlyList<IReadOnlyList<string>> outputs)
    {
        var text = new StringBuilder();
        for (var i = 0; i < Blocks.Count; i++)
        {
            if (Blocks[i].Expected.SequenceEqual(outputs[i])) continue;
            AppendLines(text, [$"{Name}:{Blocks[i].Line}: {Blocks[i].Command}"]);
            AppendLines(text, TraceDiff.Of(Blocks[i].Expected, outputs[i]));
        }

        return text.Length == 0 ? null : text.ToString();
    }

    private static void AppendLines(StringBuilder text, IEnumerable<string> lines)
    {
        foreach (var line in lines) text.Append(line).Append('\n');
    }

    private static TraceException At(string name, int line, string message, Exception? inner = null) =>
        new($"{name}:{line}: {message}", inner);
}
