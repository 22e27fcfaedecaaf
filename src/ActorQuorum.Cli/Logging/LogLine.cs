using System.Globalization;

namespace ActorQuorum.Cli.Logging;

/// <summary>One line of a node's log, such as <c>12:00:00.000 INF n1 stopped</c>.</summary>
/// <remarks><c>Mark</c> is the second column: a three-letter level, or <see cref="RoleMark"/>.</remarks>
internal readonly record struct LogLine(string Time, string Mark, string Node, string Text)
{
    /// <summary>Replaces the log level on lines that report a role change, so that they stand out.</summary>
    public const string RoleMark = ">>>";

    private const int TimeLength = 12;
    private const int MarkLength = 3;
    private const string TimeFormat = "HH:mm:ss.fff";

    public static string Stamp(DateTimeOffset time) => time.ToString(TimeFormat, CultureInfo.InvariantCulture);

    public override string ToString() => $"{Time} {Mark} {Node} {Text}";

    /// <summary>Parses a log line from a node. Returns false for other output, such as a stack trace.</summary>
    public static bool TryParse(string line, string node, out LogLine parsed)
    {
        const int nodeStart = TimeLength + 1 + MarkLength + 1;
        parsed = default;
        if (line.Length <= nodeStart + node.Length || line[TimeLength] != ' ' || line[nodeStart - 1] != ' '
            || !line.AsSpan(nodeStart).StartsWith(node, StringComparison.Ordinal) || line[nodeStart + node.Length] != ' '
            || !TimeOnly.TryParseExact(line.AsSpan(0, TimeLength), TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out _))
            return false;

        parsed = new LogLine(line[..TimeLength], line.Substring(TimeLength + 1, MarkLength), node, line[(nodeStart + node.Length + 1)..]);
        return true;
    }
}
