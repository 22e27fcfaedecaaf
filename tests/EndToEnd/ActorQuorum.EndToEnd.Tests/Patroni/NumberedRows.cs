using System.Collections.Concurrent;
using Npgsql;

namespace ActorQuorum.EndToEnd.Tests.Patroni;

/// <summary>Inserts rows with the numbers 1, 2, 3 and so on, and records the acknowledged ones.</summary>
internal sealed class NumberedRows : IAsyncDisposable
{
    private const int Clients = 2;
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(10);

    private readonly ConcurrentDictionary<int, bool> _acknowledged = new();
    private readonly NpgsqlMultiHostDataSource _hosts;
    private readonly NpgsqlDataSource _leader;
    private int _last;
    private string _lastError = "none";

    public NumberedRows(DatabaseCluster cluster)
    {
        // No command timeout: it would cancel the wait for the synchronous replica, and PostgreSQL would then acknowledge a row that
        // only the leader has.
        _hosts = new NpgsqlDataSourceBuilder(
            $"Host={string.Join(',', cluster.Nodes.Select(node => node.SqlAddress))};Username=postgres;Database=postgres;SSL Mode=Disable;"
            + "Timeout=5;Command Timeout=0;Host Recheck Seconds=1").BuildMultiHost();
        _leader = _hosts.WithTargetSession(TargetSessionAttributes.Primary);
    }

    public int Acknowledged => _acknowledged.Count;

    public async Task CreateTableAsync()
    {
        await using var create = _leader.CreateCommand("CREATE TABLE numbers (number int PRIMARY KEY)");
        await create.ExecuteNonQueryAsync();
    }

    public Task InsertAsync(CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => Task.Run(() => InsertAllAsync(stop), CancellationToken.None)));

    /// <summary>The acknowledged numbers that the leader does not have.</summary>
    public async Task<IReadOnlyList<int>> FindLostAsync()
    {
        var stored = new HashSet<int>();
        await using var select = _leader.CreateCommand("SELECT number FROM numbers");
        await using var reader = await select.ExecuteReaderAsync();
        while (await reader.ReadAsync()) stored.Add(reader.GetInt32(0));
        return [.. _acknowledged.Keys.Where(number => !stored.Contains(number)).Order()];
    }

    public override string ToString() => $"{Acknowledged} of {_last} rows were acknowledged. Last error: {_lastError}";

    public async ValueTask DisposeAsync()
    {
        await _leader.DisposeAsync();
        await _hosts.DisposeAsync();
    }

    private async Task InsertAllAsync(CancellationToken stop)
    {
        using var pace = new PeriodicTimer(Pace);
        while (!stop.IsCancellationRequested)
        {
            await pace.WaitForNextTickAsync(CancellationToken.None);
            var number = Interlocked.Increment(ref _last);
            try
            {
                await using var insert = _leader.CreateCommand($"INSERT INTO numbers VALUES ({number})");
                await insert.ExecuteNonQueryAsync(CancellationToken.None);
                _acknowledged[number] = true;
            }
            catch (Exception e) when (e is NpgsqlException or TimeoutException)
            {
                _lastError = e.Message; // The row may or may not exist.
            }
        }
    }
}
