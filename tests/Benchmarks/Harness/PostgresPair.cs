using CliWrap.Buffered;
using Npgsql;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>A PostgreSQL primary with one synchronous standby, as installed by Debian. Under root, both run as <c>postgres</c>.</summary>
internal sealed class PostgresPair : IAsyncDisposable
{
    private const string Versions = "/usr/lib/postgresql";
    private const string User = "postgres";

    private static readonly TimeSpan s_commandTimeout = TimeSpan.FromMinutes(1);
    private static readonly string? s_programs = !Directory.Exists(Versions)
        ? null
        : Directory.GetDirectories(Versions).Select(version => Path.Combine(version, "bin")).Order(StringComparer.Ordinal)
            .LastOrDefault(folder => File.Exists(Path.Combine(folder, "postgres")));

    private readonly Stack<string> _running = [];

    public static bool IsInstalled => s_programs is not null;

    /// <summary>Starts both servers, and returns a connection pool for the primary.</summary>
    public async Task<NpgsqlDataSource> StartAsync(ScratchFolder files, int connections)
    {
        var (folder, ports) = (Path.Combine(files.Path, "postgres"), FreePort.Tcp(2));
        var (primary, standby) = (Path.Combine(folder, "primary"), Path.Combine(folder, "standby"));
        await RunAsync("install", ["--directory", .. Environment.IsPrivilegedProcess ? ["--owner", User] : (string[])[], folder]);
        await RunAsUserAsync("initdb", "--pgdata", primary, "--username", User, "--auth", "trust", "--no-sync");
        await File.AppendAllTextAsync(Path.Combine(primary, "postgresql.conf"), $"""
            listen_addresses = '127.0.0.1'
            unix_socket_directories = ''
            max_connections = {connections + 10}
            synchronous_standby_names = '*'

            """);
        await StartServerAsync(primary, ports[0]);
        await RunAsUserAsync(
            "pg_basebackup", "--dbname", $"host=127.0.0.1 port={ports[0]} user={User}", "--pgdata", standby, "--write-recovery-conf",
            "--checkpoint", "fast", "--no-sync");
        await StartServerAsync(standby, ports[1]);
        return NpgsqlDataSource.Create(
            $"Host=127.0.0.1;Port={ports[0]};Username={User};SSL Mode=Disable;GSS Encryption Mode=Disable;Maximum Pool Size={connections};"
            + "Max Auto Prepare=4;No Reset On Close=true");
    }

    public async ValueTask DisposeAsync()
    {
        while (_running.TryPop(out var data)) await RunAsUserAsync("pg_ctl", "stop", "--pgdata", data, "--mode", "immediate");
    }

    private static Task RunAsUserAsync(string name, params string[] arguments)
    {
        var program = Path.Combine(s_programs!, name);
        return Environment.IsPrivilegedProcess
            ? RunAsync("setpriv", ["--reuid", User, "--regid", User, "--clear-groups", "--reset-env", program, .. arguments])
            : RunAsync(program, arguments);
    }

    private static async Task RunAsync(string program, string[] arguments)
    {
        using var deadline = new CancellationTokenSource(s_commandTimeout);
        await CliWrap.Cli.Wrap(program).WithArguments(arguments).ExecuteBufferedAsync(deadline.Token);
    }

    private async Task StartServerAsync(string data, int port)
    {
        await RunAsUserAsync("pg_ctl", "start", "--pgdata", data, "--log", $"{data}.log", "--options", $"-p {port}");
        _running.Push(data);
    }
}
