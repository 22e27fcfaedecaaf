using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>A read model in an SQLite database in memory. Its handler is not idempotent, so a repeated event shows.</summary>
internal sealed class SqlView : IDisposable
{
    private readonly SqliteConnection _keeper = new($"Data Source={Guid.NewGuid()};Mode=Memory;Cache=Shared");
    private readonly SqliteConnection _backup = new("Data Source=:memory:");

    public SqlView()
    {
        _keeper.Open();
        _backup.Open();
        Execute("create table states (id text primary key, state text)");
    }

    public DbDataSource Source => field ??= SqliteFactory.Instance.CreateDataSource(_keeper.ConnectionString);

    public string this[string id] => $"{Execute($"select state from states where id = '{id}'")}";

    public static async Task AppendAsync(DbTransaction transaction, string id, string text) => await ExecuteAsync(
        transaction, $"insert into states values ('{id}', '{text}') on conflict (id) do update set state = state || excluded.state");

    public void Configure(QuorumProjectionOptions options)
    {
        options.Database = Source;
        options.OnErased = notice => ExecuteAsync(notice.DbTransaction, $"delete from states where id = '{notice.PersistenceId}'");
    }

    public object? Execute(string statement)
    {
        using var command = new SqliteCommand(statement, _keeper);
        return command.ExecuteScalar();
    }

    public void SaveBackup() => _keeper.BackupDatabase(_backup);

    public void RestoreBackup() => _backup.BackupDatabase(_keeper);

    public void Dispose()
    {
        _keeper.Dispose();
        _backup.Dispose();
    }

    private static async Task ExecuteAsync(DbTransaction transaction, string statement)
    {
        await using var command = transaction.Connection!.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = statement;
        await command.ExecuteNonQueryAsync();
    }
}
