using ActorQuorum.Chaos.Sql;
using Npgsql;

namespace ActorQuorum.EndToEnd.Tests.Projections;

/// <summary>One PostgreSQL server for a test class, in which each test gets its own database.</summary>
public sealed class PostgresFixture : IAsyncLifetime
{
    private PostgresServer? _server;
    private int _databases;

    public async Task InitializeAsync()
    {
        if (PostgresPrograms.AreInstalled) _server = await PostgresServer.StartTemporaryAsync();
    }

    public async Task DisposeAsync()
    {
        if (_server is not null) await _server.DisposeAsync();
    }

    internal async Task<NpgsqlDataSource> CreateDatabaseAsync()
    {
        Skip.If(_server is null, PostgresPrograms.SkipReason);
        var name = $"test{++_databases}";
        await using (var server = NpgsqlDataSource.Create(_server.ConnectionString)) await server.ExecuteAsync($"create database {name}");
        var database = NpgsqlDataSource.Create($"{_server.ConnectionString};Database={name}");
        await database.ExecuteAsync(TotalsTable.Create);
        return database;
    }
}
