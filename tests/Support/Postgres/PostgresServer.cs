namespace ActorQuorum.Tests.Support;

/// <summary>A PostgreSQL server on a free loopback port, which needs no password. Disposing it stops the server.</summary>
internal sealed class PostgresServer : IAsyncDisposable
{
    private readonly string _data;
    private ScratchFolder? _temporary;

    private PostgresServer(string folder) => _data = Path.Combine(folder, "data");

    public int Port { get; } = FreePort.Tcp();

    public string ConnectionString => GetConnectionString("127.0.0.1", Port);

    /// <summary>The folder of a temporary server's Unix socket. Clients in another network namespace use it as the host.</summary>
    public string SocketFolder => _temporary!.Path;

    /// <summary>Returns a connection string for Npgsql.</summary>
    public static string GetConnectionString(string host, int port) =>
        $"Host={host};Port={port};Username={PostgresPrograms.User};SSL Mode=Disable;GSS Encryption Mode=Disable";

    /// <summary>Starts a new server, whose commits are durable.</summary>
    /// <param name="folder">The folder for its data and its log.</param>
    /// <param name="settings">Lines for <c>postgresql.conf</c>.</param>
    public static async Task<PostgresServer> StartAsync(string folder, params string[] settings)
    {
        var server = new PostgresServer(folder);
        await PostgresPrograms.CreateFolderAsync(folder);
        await PostgresPrograms.RunAsServerUserAsync(
            "initdb", "--pgdata", server._data, "--username", PostgresPrograms.User, "--auth", "trust", "--encoding", "UTF8", "--no-sync");
        await File.AppendAllLinesAsync(
            Path.Combine(server._data, "postgresql.conf"), ["listen_addresses = '127.0.0.1'", "unix_socket_directories = ''", .. settings]);
        return await server.LaunchAsync();
    }

    /// <summary>Starts a new server that never flushes its files, and deletes them on disposal.</summary>
    public static async Task<PostgresServer> StartTemporaryAsync()
    {
        // The path of a Unix socket is limited to about 100 bytes.
        var folder = ScratchFolder.InTemp();
        var server = await StartAsync(folder.Path, "fsync = off", $"unix_socket_directories = '{folder.Path}'");
        server._temporary = folder;
        return server;
    }

    /// <summary>Starts a standby of this server, with the same settings.</summary>
    public async Task<PostgresServer> StartStandbyAsync(string folder)
    {
        var standby = new PostgresServer(folder);
        await PostgresPrograms.CreateFolderAsync(folder);
        await PostgresPrograms.RunAsServerUserAsync(
            "pg_basebackup", "--dbname", $"host=127.0.0.1 port={Port} user={PostgresPrograms.User}", "--pgdata", standby._data,
            "--write-recovery-conf", "--checkpoint", "fast", "--no-sync");
        return await standby.LaunchAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await PostgresPrograms.RunAsServerUserAsync("pg_ctl", "stop", "--pgdata", _data, "--mode", "immediate");
        _temporary?.Dispose();
    }

    private async Task<PostgresServer> LaunchAsync()
    {
        await PostgresPrograms.RunAsServerUserAsync(
            "pg_ctl", "start", "--pgdata", _data, "--log", $"{_data}.log", "--options", $"-p {Port}");
        return this;
    }
}
