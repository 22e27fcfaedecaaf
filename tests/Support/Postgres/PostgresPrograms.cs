using CliWrap.Buffered;

namespace ActorQuorum.Tests.Support;

/// <summary>
/// PostgreSQL as installed by Debian. Its server does not run as root, so a test that runs as root starts it as the user <c>postgres</c>.
/// </summary>
internal static class PostgresPrograms
{
    public const string User = "postgres";
    public const string SkipReason = "PostgreSQL (Debian: postgresql) is not installed.";

    private const string Versions = "/usr/lib/postgresql";

    private static readonly TimeSpan s_commandTimeout = TimeSpan.FromMinutes(2);

    /// <summary>The folder with <c>postgres</c>, <c>initdb</c> and the other programs of the newest version, or null.</summary>
    public static string? Folder { get; } = !Directory.Exists(Versions)
        ? null
        : Directory.GetDirectories(Versions).Select(version => Path.Combine(version, "bin")).Order(StringComparer.Ordinal)
            .LastOrDefault(folder => File.Exists(Path.Combine(folder, "postgres")));

    public static bool AreInstalled => Folder is not null;

    /// <summary>Creates a folder that the server's user owns, or gives an existing folder to that user.</summary>
    public static Task CreateFolderAsync(string path) =>
        RunAsync(["install", "--directory", .. Environment.IsPrivilegedProcess ? ["--owner", User] : (string[])[], path]);

    /// <summary>Makes a command run as the server's user. <c>setpriv</c> replaces itself with it, so the process ID is its own.</summary>
    public static string[] AsServerUser(params string[] command) => Environment.IsPrivilegedProcess
        ? ["setpriv", "--reuid", User, "--regid", User, "--clear-groups", "--reset-env", .. command]
        : command;

    /// <summary>Runs a program that uses the server's files, such as <c>initdb</c>.</summary>
    public static Task RunAsServerUserAsync(string name, params string[] arguments) =>
        RunAsync(AsServerUser([Path.Combine(Folder!, name), .. arguments]));

    /// <summary>Runs a program that only connects to a server, such as <c>pg_dump</c>.</summary>
    public static Task RunClientAsync(string name, params string[] arguments) => RunAsync([Path.Combine(Folder!, name), .. arguments]);

    private static async Task RunAsync(string[] command)
    {
        using var deadline = new CancellationTokenSource(s_commandTimeout);
        await CliWrap.Cli.Wrap(command[0]).WithArguments(command[1..]).ExecuteBufferedAsync(deadline.Token);
    }
}
