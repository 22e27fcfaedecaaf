using System.Globalization;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Listening;

/// <summary>Limits client connections, so that enough file descriptors remain for the log, snapshots and peer connections.</summary>
internal static class ConnectionLimit
{
    private const string ProcessLimits = "/proc/self/limits";
    private const string OpenFiles = "Max open files";

    // The minimum number of file descriptors to reserve. The runtime needs about 100, and each log segment and peer needs one.
    private const int MinReserve = 256;

    /// <summary>Returns the effective limit, and logs a warning if it is below the configured limit.</summary>
    public static int Find(int configured, ILogger log)
    {
        // Only Linux has /proc/self/limits. Windows does not limit open files in this way.
        if (!File.Exists(ProcessLimits) || ReadOpenFiles(File.ReadLines(ProcessLimits)) is not { } maxOpenFiles) return configured;
        var connections = Calculate(configured, maxOpenFiles);
        if (connections < configured)
            log.LogWarning(
                "This process can open {Files} files, so it accepts {Connections} connections from clients instead of {Configured}. "
                + "Raise the limit (ulimit -n), or reduce limits.pending-requests",
                maxOpenFiles, connections, configured);
        return connections;
    }

    public static int Calculate(int configured, int maxOpenFiles) =>
        Math.Min(configured, Math.Max(maxOpenFiles / 4, maxOpenFiles - Math.Max(MinReserve, maxOpenFiles / 4)));

    /// <summary>Reads the soft limit. Null if there is none.</summary>
    public static int? ReadOpenFiles(IEnumerable<string> limits)
    {
        var line = limits.FirstOrDefault(line => line.StartsWith(OpenFiles, StringComparison.Ordinal)) ?? "";
        var soft = line[Math.Min(OpenFiles.Length, line.Length)..].Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
        return int.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out var maxOpenFiles) ? maxOpenFiles : null;
    }
}
