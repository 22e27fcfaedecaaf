using System.Diagnostics;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Client;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Compares a projection that catches up on a stored backlog into PostgreSQL with the same inserts, in the same transactions, without a
/// projection. The journal is on three nodes in their own processes, and the two loads alternate.
/// </summary>
/// <remarks>Both loads are timed from their first insert to their last, which leaves out the start of the projection's host.</remarks>
internal sealed class SqlProjectionBenchmark(QuorumClient client, NpgsqlDataSource database)
{
    private static readonly TimeSpan s_warmup = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan s_timeout = TimeSpan.FromHours(1);
    private static readonly string[] s_ids = [.. Enumerable.Range(0, 500).Select(i => $"account-{i}")];
    private static readonly byte[] s_event = new byte[100];

    private int _projections;

    public static async Task RunAsync(int[] sizes, int rounds, string? program)
    {
        if (!PostgresPrograms.AreInstalled) throw new InvalidOperationException(PostgresPrograms.SkipReason);
        using var files = new ScratchFolder();
        await using var postgres = await PostgresServer.StartAsync(files.GetPath("postgres"));
        await using var database = NpgsqlDataSource.Create(postgres.ConnectionString);
        using var nodes = new QuorumProcesses { Program = program };
        await nodes.StartAsync();
        using var client = new QuorumClient(nodes.Endpoints);
        var benchmark = new SqlProjectionBenchmark(client, database);
        await benchmark.ExecuteAsync("create table events (id text, number bigint, event bytea, primary key (id, number))");
        foreach (var (first, events) in sizes.Prepend(0).Zip(sizes))
        {
            await JournalGrowthBenchmark.FillAsync(client.Store, s_ids, first, events, tags: []);
            for (var clock = Stopwatch.StartNew(); first == 0 && clock.Elapsed < s_warmup;) await benchmark.CompareAsync(events, rounds: 1);
            var results = await benchmark.CompareAsync(events, rounds);
            double[] projected = [.. results.Select(result => result.Projected.Rate)];
            double[] direct = [.. results.Select(result => result.Direct.Rate)];
            double[] ratios = [.. projected.Zip(direct, (own, other) => own / other)];
            Report.Line($"{events} events, projection: {Report.Median(projected):0} events/s ({Report.Join(projected, "0")})");
            Report.Line($"{events} events, inserts only: {Report.Median(direct):0} events/s ({Report.Join(direct, "0")})");
            Report.Line(
                $"{events} events in {results[0].Projected.Batches.Count} batches, time between two batches: ",
                $"projection {Report.Median(results.Select(result => result.Projected.GapMs)):0.00} ms, ",
                $"inserts only {Report.Median(results.Select(result => result.Direct.GapMs)):0.00} ms");
            Report.Line($"{events} events, projection / inserts only: ratio {Report.Median(ratios):0.00} ({Report.Join(ratios, "0.00")})");
        }
    }

    /// <summary>The direct inserts use the batch sizes of the projection's run before them.</summary>
    private async Task<List<(Load Projected, Load Direct)>> CompareAsync(int events, int rounds)
    {
        List<(Load, Load)> results = [];
        for (var round = 0; round < rounds; round++)
        {
            var projected = await MeasureAsync(events, ProjectAsync);
            results.Add((projected, await MeasureAsync(events, load => InsertDirectlyAsync(load, projected.Batches))));
        }

        return results;
    }

    private async Task<Load> MeasureAsync(int events, Func<Load, Task> run)
    {
        await ExecuteAsync("truncate events");
        await ExecuteAsync("checkpoint");
        var load = new Load(events);
        await run(load);
        var rows = (long)(await ExecuteAsync("select count(*) from events"))!;
        return rows == events ? load : throw new InvalidOperationException($"The table has {rows} rows instead of {events}.");
    }

    private async Task ProjectAsync(Load load)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddAkka("bench", akka => akka
            .AddHocon("akka.loglevel = WARNING", HoconAddMode.Prepend)
            .WithQuorum(client.Store)
            .WithQuorumPersistence()
            .WithQuorumProjection($"run-{++_projections}", ProjectionQuery.AllEvents, HandleAsync, options => options.Database = database));
        using var host = builder.Build();
        await host.StartAsync();
        await load.Finished.WaitAsync(s_timeout);
        await host.StopAsync();

        Task HandleAsync(ProjectionBatch batch) => load.InsertAsync(
            (NpgsqlTransaction)batch.DbTransaction,
            [.. batch.Events.Select(envelope => (envelope.PersistenceId, envelope.SequenceNr, (byte[])envelope.Event))]);
    }

    private async Task InsertDirectlyAsync(Load load, List<int> batches)
    {
        var first = 0;
        foreach (var size in batches)
        {
            await using var connection = await database.OpenConnectionAsync();
            await using var transaction = await connection.BeginTransactionAsync();
            await load.InsertAsync(
                transaction, [.. Enumerable.Range(first, size).Select(i => (s_ids[i % s_ids.Length], (i / s_ids.Length) + 1L, s_event))]);
            await transaction.CommitAsync();
            first += size;
        }
    }

    private async Task<object?> ExecuteAsync(string statement)
    {
        await using var command = database.CreateCommand(statement);
        return await command.ExecuteScalarAsync();
    }

    /// <summary>Inserts and times the batches of one run, with one command for each event.</summary>
    private sealed class Load(int events)
    {
        private readonly TaskCompletionSource _finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly Stopwatch _total = new();
        private readonly Stopwatch _inserting = new();
        private int _inserted;

        public List<int> Batches { get; } = [];

        public Task Finished => _finished.Task;

        public double Rate => events / _total.Elapsed.TotalSeconds;

        /// <summary>The mean time between two batches: the commit, and for a projection also its offset and its reads.</summary>
        public double GapMs => (_total.Elapsed - _inserting.Elapsed).TotalMilliseconds / Math.Max(1, Batches.Count - 1);

        public async Task InsertAsync(NpgsqlTransaction transaction, List<(string Id, long Number, byte[] Event)> rows)
        {
            _total.Start();
            _inserting.Start();
            foreach (var (id, number, payload) in rows)
            {
                await using var command = new NpgsqlCommand("insert into events values ($1, $2, $3)", transaction.Connection, transaction)
                {
                    Parameters = { new() { Value = id }, new() { Value = number }, new() { Value = payload } },
                };
                await command.ExecuteNonQueryAsync();
            }

            _inserting.Stop();
            Batches.Add(rows.Count);
            if ((_inserted += rows.Count) < events) return;
            _total.Stop();
            _finished.TrySetResult();
        }
    }
}
