using System.Text.Json;
using ActorQuorum.Chaos.Driver;
using ActorQuorum.Chaos.Histories;
using ActorQuorum.Chaos.Platforms;
using CliWrap.Buffered;

namespace ActorQuorum.Chaos.Sql;

/// <summary>Checks that a projection into PostgreSQL counts each event exactly once (docs/internals/soak-tests.md).</summary>
/// <remarks>
/// Three replicas deposit into their accounts and share the projection's workers. Each cycle has three steps, and each step ends with an
/// audit, which compares every total with its actor's balance:
/// <list type="number">
/// <item>Kills, pauses beyond the lease, and erasures, in random order.</item>
/// <item>A backup, a kill and a restore, after which the projection must catch up by itself.</item>
/// <item>A backup, an erasure and a restore, after which the projection must stop. The driver then rebuilds it.</item>
/// </list>
/// </remarks>
internal sealed class SqlRun(SmallCluster cluster, SqlDatabase database, TextWriter log, Random random) : IDisposable
{
    private const int Replicas = 3;
    private const double LimitSeconds = 120;

    /// <summary>Longer than the projection's lease of 10 seconds, so that other replicas take over the workers.</summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(500);

    private readonly List<ReplicaProcess> _replicas = [];
    private readonly OrderedDictionary<string, int> _counts = [];

    /// <summary>Starts PostgreSQL outside the sandbox, where its user exists, and then the driver inside.</summary>
    public static async Task<int> StartAsync(string[] args)
    {
        if (!PostgresPrograms.AreInstalled)
        {
            Console.WriteLine($"skipped: {PostgresPrograms.SkipReason}");
            return 3;
        }

        await using var server = await PostgresServer.StartTemporaryAsync();
        return await Sandbox.EnterAsync(["sql-driver", .. args[1..], server.SocketFolder, $"{server.Port}"]);
    }

    public static async Task<int> RunAsync(string directory, int seed, TimeSpan duration, string aq, string socketFolder, int port)
    {
        Directory.CreateDirectory(directory);
        await CliWrap.Cli.Wrap("ip").WithArguments("link set lo up").ExecuteBufferedAsync();
        using var cluster = new SmallCluster([new(directory, aq)], basePort: 7100, electionTimeoutMs: 1000);
        await using var database = new SqlDatabase(socketFolder, port, Path.Combine(directory, "bank.dump"));
        await using var log = TextWriter.Synchronized(new StreamWriter(Path.Combine(directory, "replicas.log")) { AutoFlush = true });
        using var run = new SqlRun(cluster, database, log, new(seed));
        try
        {
            await run.RunAsync(duration);
            return 0;
        }
        catch (BrokenPromiseException error)
        {
            Console.WriteLine($"violation: {error.Message}");
            return 1;
        }
        finally
        {
            foreach (var (name, count) in run._counts) Console.WriteLine($"{name}: {count}");
        }
    }

    public void Dispose() => _replicas.ForEach(replica => replica.Dispose());

    private static void Print(string text) => Console.WriteLine($"{DateTime.Now:HH:mm:ss} {text}");

    private async Task RunAsync(TimeSpan duration)
    {
        cluster.Start(1);
        await database.CreateAsync();
        (await cluster.ConnectAsync(1)).Dispose();
        _replicas.AddRange(Enumerable.Range(1, Replicas).Select(Start));
        await AuditAsync();
        var start = Journal.Now;
        do
        {
            Func<Task>[] faults = [KillAsync, KillAsync, PauseAsync, PauseAsync, EraseAsync, EraseAsync];
            random.Shuffle(faults);
            foreach (var inject in faults) await AfterDepositsAsync(inject);
            await AuditAsync();
            await RestoreAndResumeAsync();
            await RestoreAndRebuildAsync();
        }
        while (Journal.Now - start < duration.TotalSeconds);
        Count("seconds", (int)(Journal.Now - start));
    }

    private async Task RestoreAndResumeAsync()
    {
        await AfterDepositsAsync(database.BackUpAsync);
        await AfterDepositsAsync(KillAsync);
        await AfterDepositsAsync(database.RestoreAsync);
        Print("restored the database");
        await AuditAsync();
        Count("restores that resumed");
    }

    private async Task RestoreAndRebuildAsync()
    {
        await AfterDepositsAsync(database.BackUpAsync);
        await AfterDepositsAsync(EraseAsync);
        await AfterDepositsAsync(database.RestoreAsync);
        Print("restored the database from before an erasure");
        await WaitForHealthAsync("stop", all => all.Any(health => health.Contains("cannot catch up", StringComparison.Ordinal)));
        await OperateAsync("--stop");
        await database.Source.ExecuteAsync("truncate totals");
        await OperateAsync("--rebuild", "--yes");
        await AuditAsync();
        Count("restores that stopped and were rebuilt");
    }

    private async Task KillAsync()
    {
        var index = random.Next(Replicas);
        await FreezeAsync(_replicas[index].Process, "kills");
        _replicas[index].Dispose();
        _replicas[index] = Start(index + 1);
        await _replicas[index].ExecuteAsync("deposit");
    }

    private async Task PauseAsync()
    {
        var process = _replicas[random.Next(Replicas)].Process;
        await FreezeAsync(process, "pauses");
        await Task.Delay(s_pause);
        process.Resume();
    }

    /// <summary>Sends SIGSTOP, and counts whether the fault has hit a transaction with uncommitted writes.</summary>
    private async Task FreezeAsync(MemberProcess process, string kind)
    {
        process.Pause();
        Print($"{kind} {process.Name}");
        Count(kind);
        Count($"{kind} in an open transaction", await database.HasOpenTransactionAsync(process.Name) ? 1 : 0);
    }

    private async Task EraseAsync()
    {
        Print($"erased {await _replicas[random.Next(Replicas)].ExecuteAsync("erase")}");
        Count("erasures");
    }

    /// <summary>Reads the totals only once, so that a total that is still wrong after <c>WaitForProjectionAsync</c> fails.</summary>
    private async Task AuditAsync()
    {
        var balances = (await ExecuteOnAllAsync("audit")).SelectMany(json => JsonSerializer.Deserialize<Dictionary<string, long>>(json)!)
            .ToDictionary();
        var totals = await TotalsTable.ReadAsync(database.Source);
        var wrong = balances.Except(totals).Concat(totals.Except(balances)).Select(pair => pair.Key).Distinct()
            .Select(id => $"{id} has the balance {balances.GetValueOrDefault(id)}, but the total {totals.GetValueOrDefault(id)}").ToList();
        if (wrong.Count > 0) throw new BrokenPromiseException(string.Join("; ", wrong));
        await WaitForHealthAsync("become healthy", all => all.All(health => health.StartsWith("Healthy", StringComparison.Ordinal)));
        Print($"all {totals.Count} totals are exact");
        Count("audits");
        Count("exact totals", totals.Count);
        await ExecuteOnAllAsync("deposit");
    }

    private async Task WaitForHealthAsync(string goal, Func<string[], bool> isReached)
    {
        for (var deadline = Journal.Now + LimitSeconds; await ExecuteOnAllAsync("health") is var all && !isReached(all);)
        {
            if (Journal.Now > deadline) throw new BrokenPromiseException($"the projection does not {goal}: {string.Join("; ", all)}");
            await Task.Delay(s_pollInterval);
        }
    }

    /// <summary>Lets the replicas deposit for a random time first, so that the next step meets them at a random point.</summary>
    private async Task AfterDepositsAsync(Func<Task> step)
    {
        await Task.Delay(random.Next(1000, 5000));
        await step();
    }

    private Task OperateAsync(params string[] options) =>
        cluster.GetLauncher(1).RunAsync(["journal", "projections", TotalsHost.Projection, "--endpoints", cluster.Endpoints[0], .. options]);

    private Task<string[]> ExecuteOnAllAsync(string command) => Task.WhenAll(_replicas.Select(replica => replica.ExecuteAsync(command)));

    private ReplicaProcess Start(int number) => new(number, cluster.Endpoints[0], database.ConnectionString, log);

    private void Count(string name, int added = 1) => _counts[name] = _counts.GetValueOrDefault(name) + added;
}
