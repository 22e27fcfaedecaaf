using ActorQuorum.Cli.Logging;

namespace ActorQuorum.Cli.Clusters;

/// <summary>
/// Writes the output of all node processes of <c>aq cluster</c> to one console, and labels each line with the name and colour of its node.
/// </summary>
internal static class MergedLog
{
    /// <summary>Shown instead of a node name on messages from the <c>cluster</c> command itself.</summary>
    private const string OwnLabel = "--";

    private static readonly bool s_isColoured = Palette.IsEnabled;

    public static void Relay(string node, string line) => Write(LogLine.Parse(line, node));

    public static void WriteOwnMessage(string level, string text) =>
        Write(new LogLine(LogLine.Stamp(DateTimeOffset.Now), level, OwnLabel, text));

    // The console's writer is synchronized, so the lines of different nodes never mix.
    private static void Write(LogLine line) => Console.WriteLine(s_isColoured ? Palette.Paint(line) : line.ToString());
}
