using System.Globalization;
using Serilog.Events;
using Serilog.Formatting;
using Serilog.Formatting.Display;

namespace ActorQuorum.Cli.Logging;

/// <summary>Formats a node's log event as a <see cref="LogLine"/>, with or without colours.</summary>
internal sealed class LogLineFormatter(bool coloured) : ITextFormatter
{
    private static readonly MessageTemplateTextFormatter MessageOnly = new("{Message:l}", CultureInfo.InvariantCulture);

    public void Format(LogEvent logEvent, TextWriter output)
    {
        var node = NameEnricher.Get(logEvent);
        var line = new LogLine(LogLine.Stamp(logEvent.Timestamp), Mark(logEvent), node, Message(logEvent, node + " "));
        output.WriteLine(coloured ? Palette.Paint(line) : line.ToString());
        if (logEvent.Exception is { } exception)
            output.WriteLine("  " + exception.ToString().ReplaceLineEndings(output.NewLine + "  "));
    }

    /// <summary>Formats the message without the quotes that Serilog normally puts around strings.</summary>
    private static string Message(LogEvent logEvent, string ownName)
    {
        using var text = new StringWriter(CultureInfo.InvariantCulture);
        MessageOnly.Format(logEvent, text);

        // Messages begin with the node's name, because several nodes can share a log. Strip that prefix, because LogLine has a
        // separate column for the name.
        var message = text.ToString();
        return message.StartsWith(ownName, StringComparison.Ordinal) ? message[ownName.Length..] : message;
    }

    private static string Mark(LogEvent logEvent) => logEvent.Level switch
    {
        LogEventLevel.Information when RoleChange.Matches(logEvent) => LogLine.RoleMark,
        LogEventLevel.Verbose => "VRB",
        LogEventLevel.Debug => "DBG",
        LogEventLevel.Information => "INF",
        LogEventLevel.Warning => "WRN",
        LogEventLevel.Error => "ERR",
        _ => "FTL",
    };
}
