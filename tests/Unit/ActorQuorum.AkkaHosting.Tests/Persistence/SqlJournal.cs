using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Sql;
using Microsoft.Data.Sqlite;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>The plugins of Akka.Persistence.Sql on a new SQLite file, which a test can also use without them.</summary>
internal sealed class SqlJournal(string name) : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("aq-sql-");

    public PersistencePlugins Ids { get; } =
        new($"akka.persistence.journal.{name}", $"akka.persistence.snapshot-store.{name}", $"akka.persistence.query.journal.{name}");

    public Config Config => new[] { Ids.Journal, Ids.SnapshotStore!, Ids.ReadJournal! }.Aggregate(
        SqlPersistence.DefaultConfiguration,
        (all, id) => all.WithFallback(ConfigurationFactory.ParseString($"""
            connection-string = {Connection.ToHocon()}
            provider-name = SQLite.MS
            plugin-id = "{id}"
            write-plugin = "{Ids.Journal}"
            refresh-interval = 50ms
            journal-sequence-retrieval.query-delay = 50ms
            circuit-breaker.call-timeout = 5m
            """).WithFallback(SqlPersistence.DefaultConfiguration.GetConfig($"{id[..^name.Length]}sql")).MoveTo(id)));

    private string Connection => $"Data Source={Path.Combine(_folder.FullName, name)};Pooling=false";

    /// <summary>Returns the stored events in their order, and the snapshots.</summary>
    public List<string> ReadRows() =>
    [
        .. Run("""
            select persistence_id, sequence_number, identifier, manifest, hex(message), created,
              (select group_concat(tag) from (select tag from tags where ordering_id = ordering order by tag))
            from journal where not deleted order by ordering
            """),
        .. Run("select persistence_id, sequence_number, serializer_id, manifest, hex(snapshot) from snapshot order by 1, 2"),
    ];

    public List<string> Run(string statement)
    {
        using var connection = new SqliteConnection(Connection);
        connection.Open();
        using var command = connection.CreateCommand();
#pragma warning disable CA2100 // The tests write the statements.
        command.CommandText = statement;
#pragma warning restore CA2100
        using var reader = command.ExecuteReader();
        List<string> rows = [];
        while (reader.Read()) rows.Add(string.Join('|', Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue)));
        return rows;
    }

    public void Dispose()
    {
        try
        {
            _folder.Delete(recursive: true);
        }
        catch (IOException) when (OperatingSystem.IsWindows())
        {
            // A connection of the plugin can outlive its actor system, and Windows does not delete an open file.
        }
    }
}
