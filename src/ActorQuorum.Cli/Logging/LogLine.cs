using System.Globalization;

namespace ActorQuorum.Cli.Logging;

/// <summary>One line of a node's log, such as <c>12:00:00.000 INF n1 stopped</c>.</summary>
/// <remarks><c>Mark</c> is the second column: a three-letter level, or <see cref="RoleMark"/>.</remarks>
internal readonly record struct LogLine(string Time, string Mark, string Node, string Text)
{
    /// <summary>Replaces the log level on lines that report a role change, so that they stand out.</summary>
    public const string RoleMark = ">>>";

    private const string TimeFormat = "HH:mm:ss.fff";

    public static string Stamp(DateTimeOffset time) => time.ToString(TimeFormat, CultureInfo.InvariantCulture);

    public override string ToString() => $"{Time} {Mark} {Node} {Text}";

    /// <summary>
    /// Parses a line of a node's output. A line that is not a log line, such as part of a stack trace, gets blank time and level columns,
    /// so that the node's name stays aligned.
    /// </summary>
    public static LogLine Parse(string line, string node) =>
        line.Split(' ', 4) is [var time, { Length: 3 } mark, var name, var text] && name == node
        && TimeOnly.TryParseExact(time, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out _)
            ? new(time, mark, node, text)
            : new(new string(' ', TimeFormat.Length), "   ", node, line);
}
