using Npgsql;

namespace ActorQuorum.Chaos.Sql;

/// <summary>Creates, backs up and restores the read model's database for <see cref="SqlRun"/>, while the replicas use it.</summary>
internal sealed class SqlDatabase(string host, int port, string dumpFile) : IAsyncDisposable
{
    private const string Name = "bank";

    private readonly NpgsqlDataSource _server = NpgsqlDataSource.Create(PostgresServer.GetConnectionString(host, port));

    public string ConnectionString => $"{PostgresServer.GetConnectionString(host, port)};Database={Name}";

    /// <summary>The driver's connections. They are not pooled, because a restore closes all connections.</summary>
    public NpgsqlDataSource Source => field ??= NpgsqlDataSource.Create($"{ConnectionString};Pooling=false");

    public async Task CreateAsync()
    {
        await _server.ExecuteAsync($"create database {Name}");
        await Source.ExecuteAsync(TotalsTable.Create);
    }

    public Task BackUpAsync() => RunAsync("pg_dump", Name, "--format", "custom", "--file", dumpFile);

    /// <summary>Restores under another name first, so that no replica sees a partly restored database.</summary>
    public async Task RestoreAsync()
    {
        await _server.ExecuteAsync("create database restored");
        await RunAsync("pg_restore", "restored", dumpFile);
        await _server.ExecuteAsync($"drop database {Name} with (force)");
        await _server.ExecuteAsync($"alter database restored rename to {Name}");
    }

    public async Task<bool> HasOpenTransactionAsync(string replica) => (bool)(await _server.ExecuteAsync(
        $"select exists (select from pg_stat_activity where application_name = '{replica}' and backend_xid is not null)"))!;

    public async ValueTask DisposeAsync()
    {
        await Source.DisposeAsync();
        await _server.DisposeAsync();
    }

    private Task RunAsync(string program, string database, params string[] arguments) => PostgresPrograms.RunClientAsync(
        program, ["--dbname", $"host={host} port={port} user={PostgresPrograms.User} dbname={database}", .. arguments]);
}
