using System.Data.Common;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Formats.Generator.Application;
using ActorQuorum.Formats.Generator.Builds;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Formats.Generator.Repairs;

/// <summary>
/// An application with one journal and a projection into SQLite, whose read model lists the calls that it has committed. The generator
/// writes the example <c>repair</c> with it, and the tests continue that example with it, so its names and options must not change.
/// </summary>
internal sealed class SqlApplication : IAsyncDisposable
{
    public const string Projection = "calls";
    public const string Tag = "deposits";
    public const int Version = 3;

    private readonly IHost _host;
    private readonly DbDataSource? _database;

    /// <param name="store">The cluster.</param>
    /// <param name="journal">The journal's key prefix.</param>
    /// <param name="databaseFile">The read model, or null to run no projection.</param>
    public SqlApplication(QuorumStore store, string journal, string? databaseFile)
    {
        if (databaseFile is not null) _database = SqliteFactory.Instance.CreateDataSource($"Data Source={databaseFile};Pooling=False");
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("recording", akka =>
        {
            akka.WithQuorum(store).WithQuorumPersistence(options => options.KeyPrefix = journal)
                .AddHocon("akka.loglevel = warning", HoconAddMode.Prepend);
            if (_database is null) return;
            akka.WithQuorumProjection(Projection, ProjectionQuery.ByTag(Tag), HandleAsync, options =>
            {
                options.Database = _database;
                options.Workers = 2;
                options.Version = Version;
                options.OnErased = notice => AddCallAsync(notice.DbTransaction, notice.PersistenceId, "erased");
            });
        });
        _host = builder.Build();
    }

    /// <summary>If set, the handler completes this and throws, so that the projection claims its offsets but commits no event.</summary>
    public TaskCompletionSource? HandlerFailed { get; init; }

    public ActorSystem System => _host.Services.GetRequiredService<ActorSystem>();

    public QuorumReadJournal Queries => System.ReadJournalFor<QuorumReadJournal>(QuorumReadJournal.Identifier);

    public async Task StartAsync()
    {
        if (_database is not null) await ExecuteAsync("create table if not exists calls (id text not null, call text not null)");
        await _host.StartAsync();
    }

    /// <summary>Recovers a persistence ID, passes commands to its <see cref="Ledger"/>, and returns the last response.</summary>
    public async Task<object?> AskAsync(string id, params object[] commands)
    {
        var ledger = System.ActorOf(Props.Create(() => new Ledger(id)));
        object? response = null;
        foreach (var command in commands) response = await ledger.Ask(command, Wait.Limit);
        await ledger.GracefulStop(Wait.Limit);
        return response;
    }

    public Task WaitForProjectionAsync(string id) => Queries.WaitForProjectionAsync(Projection, id, Wait.Limit);

    /// <summary>Waits until the projection has caught up with a persistence ID, and returns all committed calls for that ID.</summary>
    public async Task<string?> ReadCallsAsync(string id)
    {
        await WaitForProjectionAsync(id);
        return await ExecuteAsync($"select group_concat(call, ', ' order by rowid) from calls where id = '{id}'") as string;
    }

    public Task BackUpDatabaseAsync(string file) => ExecuteAsync($"vacuum into '{file.Replace("'", "''", StringComparison.Ordinal)}'");

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
        if (_database is not null) await _database.DisposeAsync();
    }

    private static async Task AddCallAsync(DbTransaction transaction, string id, string call)
    {
        await using var command = transaction.Connection!.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = "insert into calls values ($id, $call)";
        command.Parameters.AddRange((SqliteParameter[])[new("$id", id), new("$call", call)]);
        await command.ExecuteNonQueryAsync();
    }

    private async Task HandleAsync(ProjectionBatch batch)
    {
        if (HandlerFailed is not null)
        {
            HandlerFailed.TrySetResult();
            throw new InvalidOperationException("This handler fails on purpose.");
        }

        foreach (var next in batch.Events)
            await AddCallAsync(batch.DbTransaction, next.PersistenceId, $"{next.Event}{(batch.IsReplay ? " again" : "")}");
    }

    private async Task<object?> ExecuteAsync(string statement)
    {
        await using var command = _database!.CreateCommand(statement);
        return await command.ExecuteScalarAsync();
    }
}
