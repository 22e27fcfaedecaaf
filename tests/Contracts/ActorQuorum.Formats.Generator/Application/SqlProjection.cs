using System.Data.Common;
using ActorQuorum.AkkaHosting;
using Akka.Hosting;
using Microsoft.Data.Sqlite;

namespace ActorQuorum.Formats.Generator.Application;

/// <summary>
/// A projection into SQLite, whose offsets are in a table of the same database. It inserts one row for each call of its handler, so a wrong
/// offset shows as a missing or a duplicate sequence number.
/// </summary>
internal sealed class SqlProjection(string folder)
{
    public const string DatabaseFile = "read-model.db";

    private const string Name = "rows";
    private const string CreateTable = "create table if not exists handled (id text not null, sequence_nr integer not null);";

    private readonly DbDataSource _database =
        SqliteFactory.Instance.CreateDataSource($"Data Source={Path.Combine(folder, DatabaseFile)};Pooling=False");

    public void AddTo(AkkaConfigurationBuilder akka, string tag) =>
        akka.WithQuorumProjection(Name, ProjectionQuery.ByTag(tag), HandleAsync, options =>
        {
            options.Database = _database;
            options.Workers = 2;
        });

    /// <summary>Waits until the projection has handled all events of the given persistence IDs, and returns the read model.</summary>
    public async Task<List<string>> CatchUpAsync(QuorumReadJournal queries, IEnumerable<string> ids, CancellationToken timeout)
    {
        foreach (var id in ids) await queries.WaitForProjectionAsync(Name, id, TimeSpan.FromMinutes(1), timeout);
        await using var command = _database.CreateCommand(
            "select id || ': ' || group_concat(sequence_nr, ' ' order by rowid) from handled group by id order by id");
        await using var reader = await command.ExecuteReaderAsync(timeout);
        List<string> lines = [];
        while (await reader.ReadAsync(timeout)) lines.Add(reader.GetString(0));
        return lines;
    }

    private static async Task HandleAsync(ProjectionBatch batch)
    {
        foreach (var envelope in batch.Events)
        {
            await using var command = batch.DbTransaction.Connection!.CreateCommand();
            command.Transaction = batch.DbTransaction;
            command.CommandText = $"{CreateTable} insert into handled values ($id, $number)";
            command.Parameters.AddRange((SqliteParameter[])[new("$id", envelope.PersistenceId), new("$number", envelope.SequenceNr)]);
            await command.ExecuteNonQueryAsync();
        }
    }
}
