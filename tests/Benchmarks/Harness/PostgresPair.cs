using Npgsql;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>A PostgreSQL primary with one synchronous standby.</summary>
internal sealed class PostgresPair : IAsyncDisposable
{
    private readonly Stack<PostgresServer> _running = [];

    /// <summary>Starts both servers, and returns a connection pool for the primary.</summary>
    public async Task<NpgsqlDataSource> StartAsync(ScratchFolder files, int connections)
    {
        var primary = await PostgresServer.StartAsync(
            files.GetPath("primary"), $"max_connections = {connections + 10}", "synchronous_standby_names = '*'");
        _running.Push(primary);
        _running.Push(await primary.StartStandbyAsync(files.GetPath("standby")));
        return NpgsqlDataSource.Create(
            $"{primary.ConnectionString};Maximum Pool Size={connections};Max Auto Prepare=4;No Reset On Close=true");
    }

    public async ValueTask DisposeAsync()
    {
        while (_running.TryPop(out var server)) await server.DisposeAsync();
    }
}
