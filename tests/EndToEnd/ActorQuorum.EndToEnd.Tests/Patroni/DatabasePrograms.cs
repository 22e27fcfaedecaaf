using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Patroni;

/// <summary>
/// Patroni and PostgreSQL as installed by Debian. PostgreSQL refuses to run as root, so tests that run as root start both as the user
/// <c>postgres</c>.
/// </summary>
internal static class DatabasePrograms
{
    public const string SkipReason =
        "Patroni with PostgreSQL (Debian: patroni, postgresql) is not installed: there is no database to fail over.";

    private const string Patroni = "/usr/bin/patroni";
    private const string Versions = "/usr/lib/postgresql";
    private const string User = "postgres";

    public static bool AreInstalled => File.Exists(Patroni) && PostgresFolder is not null;

    /// <summary>The folder with <c>postgres</c>, <c>initdb</c> and <c>pg_rewind</c>.</summary>
    public static string? PostgresFolder { get; } = !Directory.Exists(Versions)
        ? null
        : Directory.GetDirectories(Versions).Select(version => Path.Combine(version, "bin")).Order(StringComparer.Ordinal)
            .LastOrDefault(folder => File.Exists(Path.Combine(folder, "postgres")));

    public static async Task CreateFolderAsync(string path)
    {
        string[] owner = Environment.IsPrivilegedProcess ? ["--owner", User] : [];
        var created = await CliProcess.RunAsync(CliProcess.StartProgram("install", ["--directory", .. owner, path]));
        created.ExitCode.ShouldBe(0, created.ToString());
    }

    /// <summary>Starts Patroni. <c>setpriv</c> replaces itself with the program, so the process id is Patroni's.</summary>
    public static CliProcess Start(string configFile) => Environment.IsPrivilegedProcess
        ? CliProcess.StartProgram("setpriv", "--reuid", User, "--regid", User, "--clear-groups", "--reset-env", Patroni, configFile)
        : CliProcess.StartProgram(Patroni, configFile);
}
