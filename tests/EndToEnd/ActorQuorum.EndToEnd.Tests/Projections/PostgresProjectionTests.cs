using System.Collections.Concurrent;
using System.ComponentModel.DataAnnotations;
using System.ComponentModel.DataAnnotations.Schema;
using System.Data.Common;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Chaos.Sql;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Stores;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Npgsql;

namespace ActorQuorum.EndToEnd.Tests.Projections;

/// <summary>A projection counts each event exactly once in PostgreSQL, where transactions run concurrently and hold row locks.</summary>
public sealed class PostgresProjectionTests(PostgresFixture postgres) : IClassFixture<PostgresFixture>, IAsyncLifetime
{
    private static readonly string[] s_accounts = [.. Enumerable.Range(0, 24).Select(number => $"account-{number}")];

    private readonly Stack<IAsyncDisposable> _running = [];
    private readonly ConcurrentDictionary<string, long> _balances = [];
    private NpgsqlDataSource _database = null!;
    private QuorumStore _store = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        while (_running.TryPop(out var next)) await next.DisposeAsync();
    }

    [SkippableFact]
    public async Task Workers_in_two_hosts_commit_concurrently_and_a_failed_batch_leaves_nothing()
    {
        const int Workers = 4;
        var allAreOpen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var calls = 0;
        await PrepareAsync();
        TotalsHost[] hosts = [await StartAsync(Workers, HandleAsync), await StartAsync(Workers, HandleAsync)];
        foreach (var host in Enumerable.Reverse(hosts))
            await Eventually.ShouldBeAsync(async () => (await host.CheckHealthAsync()).Data["workers"] is 2, "each host has two workers");

        for (var round = 0; round < 10; round++) await DepositAsync(hosts[0]);

        await allAreOpen.Task.InTime();
        await ShouldBeExactAsync(hosts[1]);

        async Task HandleAsync(ProjectionBatch batch)
        {
            await TotalsTable.HandleAsync(batch);

            // The first batch of each worker stays open until all workers have one.
            var call = Interlocked.Increment(ref calls);
            if (call == Workers) allAreOpen.SetResult();
            await allAreOpen.Task.WaitAsync(batch.CancellationToken);
            if (call is 2 or 7 or 11) throw new IOException("an injected failure after the writes");
        }
    }

    /// <summary>The test itself plays the former worker, because only a worker that is unaware of its lost lease tries to commit.</summary>
    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_former_worker_that_is_blocked_in_its_transaction_cannot_commit(bool locksRowOfSuccessor)
    {
        var (hasWritten, mayCommit) = (new TaskCompletionSource(), new TaskCompletionSource());
        await PrepareAsync();
        var writer = await StartAsync(new TotalsHost(_store, _database) { Handler = null });
        await DepositAsync(writer);
        var projection = new ProjectionSettings(TotalsHost.Projection, writer.Journal.Router, _store, Tag: null, _ => Task.CompletedTask)
        {
            Database = _database,
        };
        var copy = await WorkerOffsets.ClaimAsync(_store, "former/", SliceRange.All, default);
        var former = await DatabaseOffsets.ClaimAsync(projection, "former/", copy, isAccepted: false, default);
        var commit = former.TryCommitAsync(WriteAndBlockAsync, [JournalPosition.After(1)], default);
        await hasWritten.Task.InTime();

        // With the row locked, the successor has claimed the offset but cannot advance it, so only the change of the owner is a fence.
        var successor = await StartAsync();
        if (locksRowOfSuccessor) await Eventually.ShouldBeAsync(IsWaitingForLockAsync, "the successor waits for the row");
        else await ShouldBeExactAsync(successor);
        mayCommit.SetResult();

        await Should.ThrowAsync<WorkerReplacedException>(commit.InTime());
        await ShouldBeExactAsync(successor);

        async Task<bool> WriteAndBlockAsync(StoreTransaction writes, DbTransaction? transaction)
        {
            await TotalsTable.AddAsync(transaction!, locksRowOfSuccessor ? s_accounts[0] : "other", 1000);
            hasWritten.SetResult();
            await mayCommit.Task;
            return true;
        }

        async Task<bool> IsWaitingForLockAsync() => await _database.ExecuteAsync("select count(*) from pg_locks where not granted") is 1L;
    }

    [SkippableFact]
    public async Task An_erasure_notice_removes_the_row_before_the_ID_is_used_again()
    {
        await PrepareAsync();
        var host = await StartAsync(workers: 2);
        await DepositAsync(host);

        await host.EraseAsync(s_accounts[0]);

        _balances.TryRemove(s_accounts[0], out _);
        await ShouldBeExactAsync(host);
        await DepositAsync(host);
        await ShouldBeExactAsync(host);
    }

    [SkippableFact]
    public async Task A_rebuild_fills_the_emptied_table_as_a_replay()
    {
        ConcurrentQueue<bool> replays = [];
        await PrepareAsync();
        var host = await StartAsync(workers: 3, batch =>
        {
            replays.Enqueue(batch.IsReplay);
            return TotalsTable.HandleAsync(batch);
        });
        await DepositAsync(host);
        await ShouldBeExactAsync(host);
        var admin = new ProjectionAdmin(host.Journal.Router);
        await admin.StopAsync(TotalsHost.Projection, default);
        await Eventually.ShouldBeAsync(async () => (await admin.ReadAsync(TotalsHost.Projection, default))[0].IsIdle, "it has stopped");
        await _database.ExecuteAsync("truncate totals");
        replays.Distinct().ShouldBe([false]);
        replays.Clear();

        await admin.RequestResumeAsync(TotalsHost.Projection, JournalPosition.Start, default);

        await ShouldBeExactAsync(host);
        replays.Distinct().ShouldBe([true]);
    }

    [SkippableFact]
    public async Task A_journal_on_two_clusters_is_counted_once_across_a_restart()
    {
        await PrepareAsync();
        var second = await StartClusterAsync("second");
        var host = await StartWithBothAsync(workers: 2);
        await DepositAsync(host);

        var clusters = await new JournalAdmin(host.System).AddClusterAsync("second");
        await DepositAsync(host);
        await ShouldBeExactAsync(host);
        await _running.Pop().DisposeAsync();
        host = await StartWithBothAsync(workers: 3);
        await DepositAsync(host);

        clusters.Count.ShouldBe(2);
        await ShouldBeExactAsync(host);

        Task<TotalsHost> StartWithBothAsync(int workers)
        {
            var next = new TotalsHost(_store, _database) { Workers = workers };
            next.Clusters.Add("second", second);
            return StartAsync(next);
        }
    }

    [SkippableFact]
    public async Task EF_Core_saves_its_changes_in_the_transaction_of_the_batch()
    {
        var calls = 0;
        await PrepareAsync();
        var host = await StartAsync(workers: 1, HandleAsync);

        await DepositAsync(host);
        await DepositAsync(host);

        await ShouldBeExactAsync(host);

        async Task HandleAsync(ProjectionBatch batch)
        {
            await using var context = new TotalsContext(batch.DbTransaction.Connection!);
            await context.Database.UseTransactionAsync(batch.DbTransaction, batch.CancellationToken);
            foreach (var envelope in batch.Events)
            {
                var row = await context.Totals.FindAsync([envelope.PersistenceId], batch.CancellationToken)
                    ?? context.Totals.Add(new() { Account = envelope.PersistenceId }).Entity;
                row.Total += ((Deposited)envelope.Event).Amount;
            }

            await context.SaveChangesAsync(batch.CancellationToken);
            if (++calls == 1) throw new IOException("an injected failure after SaveChangesAsync");
        }
    }

    private async Task PrepareAsync()
    {
        _running.Push(_database = await postgres.CreateDatabaseAsync());
        _store = await StartClusterAsync("first");
    }

    private async Task<QuorumStore> StartClusterAsync(string name)
    {
        var cluster = new InMemoryCluster(1);
        _running.Push(cluster);
        await cluster.StartAsync("n1", change: options => options with { ClusterName = name });
        return (await cluster.LeaderAsync()).Store;
    }

    private Task<TotalsHost> StartAsync(int workers = 1, Func<ProjectionBatch, Task>? handler = null) =>
        StartAsync(new TotalsHost(_store, _database) { Workers = workers, Handler = handler ?? TotalsTable.HandleAsync });

    private async Task<TotalsHost> StartAsync(TotalsHost host)
    {
        _running.Push(host);
        await host.StartAsync();
        return host;
    }

    private async Task DepositAsync(TotalsHost host) =>
        await Task.WhenAll(s_accounts.Select(async (account, index) => _balances[account] = await host.DepositAsync(account, index + 1)));

    private async Task ShouldBeExactAsync(TotalsHost host)
    {
        await host.WaitForProjectionAsync(s_accounts);
        (await TotalsTable.ReadAsync(_database)).ShouldBe(_balances, ignoreOrder: true);
        await Eventually.ShouldBeAsync(async () => (await host.CheckHealthAsync()).Status == HealthStatus.Healthy, "it is healthy");
    }

    [Table("totals")]
    private sealed class TotalRow
    {
        [Key]
        [Column("account")]
        public required string Account { get; init; }

        [Column("total")]
        public long Total { get; set; }
    }

    private sealed class TotalsContext(DbConnection connection) : DbContext(new DbContextOptionsBuilder().UseNpgsql(connection).Options)
    {
        public DbSet<TotalRow> Totals => Set<TotalRow>();
    }
}
