using ActorQuorum.Platform.Files;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Listening;

/// <summary>Limits client connections, so that enough file descriptors remain for storage, peers and the runtime.</summary>
internal static class ConnectionLimit
{
    /// <summary>
    /// Each port accepts this many connections even if the file descriptor budget is exhausted, so that the node stays reachable.
    /// </summary>
    public const int MinConnections = 8;

    /// <summary>Returns the effective limit, and logs a warning if it is below the configured limit.</summary>
    public static int Find(int configured, FileDescriptorBudget descriptors, ILogger log)
    {
        descriptors.Count();
        var connections = Math.Min(configured, Math.Max(MinConnections, descriptors.AvailableForClients));
        if (connections < configured)
            log.LogWarning(
                "This process can open {Files} files, so it accepts {Connections} connections from clients instead of {Configured}. "
                + "Raise the limit (ulimit -n), or reduce limits.pending-requests",
                descriptors.Limit, connections, configured);
        return connections;
    }
}
