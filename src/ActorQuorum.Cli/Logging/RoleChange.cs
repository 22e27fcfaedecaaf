using Serilog.Events;

namespace ActorQuorum.Cli.Logging;

/// <summary>
/// Recognizes the log events that report a node's change of role, so that they can be highlighted and filtered. Such an event has a term
/// (Raft) or an epoch (broadcast election), and a new role, leader or master.
/// </summary>
internal static class RoleChange
{
    public static bool Matches(LogEvent logEvent) =>
        logEvent.Level == LogEventLevel.Information
        && ((HasProperty(logEvent, "Term") && (HasProperty(logEvent, "To") || HasProperty(logEvent, "Leader")))
            || (HasProperty(logEvent, "Epoch") && (HasProperty(logEvent, "To") || HasProperty(logEvent, "Master"))));

    private static bool HasProperty(LogEvent logEvent, string property) => logEvent.Properties.ContainsKey(property);
}
