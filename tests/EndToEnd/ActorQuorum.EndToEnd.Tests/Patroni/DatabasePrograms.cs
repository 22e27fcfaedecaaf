using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Patroni;

/// <summary>Patroni and PostgreSQL as installed by Debian.</summary>
internal static class DatabasePrograms
{
    public const string SkipReason =
        "Patroni with PostgreSQL (Debian: patroni, postgresql) is not installed: there is no database to fail over.";

    private const string Patroni = "/usr/bin/patroni";

    public static bool AreInstalled => File.Exists(Patroni) && PostgresPrograms.AreInstalled;

    /// <summary>Starts Patroni as the user that may run PostgreSQL.</summary>
    public static CliProcess Start(string configFile)
    {
        var command = PostgresPrograms.AsServerUser(Patroni, configFile);
        return CliProcess.StartProgram(command[0], command[1..]);
    }
}
