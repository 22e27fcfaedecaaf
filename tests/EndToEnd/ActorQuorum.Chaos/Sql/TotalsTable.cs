using System.Data.Common;
using ActorQuorum.AkkaHosting;
using Npgsql;

namespace ActorQuorum.Chaos.Sql;

/// <summary>A read model with each account's total. Its handler is not idempotent, so a repeated event shows like a missing one.</summary>
internal static class TotalsTable
{
    public const string Create = "create table totals (account text primary key, total bigint not null)";

    private const string Upsert =
        "insert into totals values ($1, $2) on conflict (account) do update set total = totals.total + excluded.total";

    public static async Task HandleAsync(ProjectionBatch batch)
    {
        foreach (var envelope in batch.Events)
            await AddAsync(batch.DbTransaction, envelope.PersistenceId, ((Deposited)envelope.Event).Amount);
    }

    public static Task AddAsync(DbTransaction transaction, string account, int amount) =>
        ExecuteAsync(transaction, Upsert, account, amount);

    public static Task EraseAsync(ErasureNotice notice) =>
        ExecuteAsync(notice.DbTransaction, "delete from totals where account = $1", notice.PersistenceId);

    public static async Task<Dictionary<string, long>> ReadAsync(NpgsqlDataSource database)
    {
        await using var command = database.CreateCommand("select account, total from totals");
        await using var reader = await command.ExecuteReaderAsync();
        Dictionary<string, long> totals = [];
        while (await reader.ReadAsync()) totals.Add(reader.GetString(0), reader.GetInt64(1));
        return totals;
    }

    /// <summary>Runs a statement outside the projection, and returns the first value of its result.</summary>
    public static async Task<object?> ExecuteAsync(this NpgsqlDataSource database, string statement)
    {
        await using var command = database.CreateCommand(statement);
        return await command.ExecuteScalarAsync();
    }

    private static async Task ExecuteAsync(DbTransaction transaction, string statement, params object[] values)
    {
        await using var command = new NpgsqlCommand(statement, (NpgsqlConnection)transaction.Connection!, (NpgsqlTransaction)transaction);
        foreach (var value in values) command.Parameters.Add(new() { Value = value });
        await command.ExecuteNonQueryAsync();
    }
}
