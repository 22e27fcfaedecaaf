namespace ActorQuorum.Cli.Logging;

/// <summary>The colours of log lines: one per node, bold for changes of role, yellow and red for problems.</summary>
internal static class Palette
{
    private const string Reset = "\e[0m";
    private const string Dim = "\e[2m";
    private const string Bold = "\e[1m";
    private const string Yellow = "\e[33m";
    private const string Red = "\e[31m";

    // Red and yellow are reserved for errors and warnings. There are nine colours because `cluster` starts at most nine nodes.
    private static readonly string[] NodeColours =
    [
        "\e[36m", "\e[35m", "\e[32m", "\e[34m", "\e[96m", "\e[95m", "\e[92m", "\e[94m", "\e[37m",
    ];

    /// <summary>Whether standard output is a terminal that supports colours (https://no-color.org).</summary>
    public static bool IsEnabled =>
        !Console.IsOutputRedirected && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("NO_COLOR"))
        && Environment.GetEnvironmentVariable("TERM") != "dumb" && SupportsAnsi;

    // A separate property, so that a node without a terminal does not load Spectre.Console.
    private static bool SupportsAnsi => Spectre.Console.AnsiConsole.Profile.Capabilities.Ansi;

    public static string Paint(LogLine line)
    {
        var node = NodeColour(line.Node);
        var (mark, text) = line.Mark switch
        {
            LogLine.RoleMark => (Bold + node, Bold + node),
            "WRN" => (Yellow, Yellow),
            "ERR" or "FTL" => (Bold + Red, Red),
            "DBG" or "VRB" => (Dim, Dim),
            _ => ("", ""),
        };
        return new LogLine(Paint(Dim, line.Time), Paint(mark, line.Mark), Paint(node, line.Node), Paint(text, line.Text)).ToString();
    }

    private static string NodeColour(string node)
    {
        // A stable hash gives a name the same colour in every process, and gives n1, n2 and n3 different colours.
        var hash = 0;
        foreach (var letter in node)
            hash = ((hash * 31) + letter) & int.MaxValue;
        return NodeColours[hash % NodeColours.Length];
    }

    private static string Paint(string colour, string text) => colour.Length == 0 ? text : colour + text + Reset;
}
