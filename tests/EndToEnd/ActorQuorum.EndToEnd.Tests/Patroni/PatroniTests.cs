using ActorQuorum.EndToEnd.Tests.Harness;
using Xunit.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Patroni;

/// <summary>High availability of PostgreSQL with Patroni and ActorQuorum (docs/start/from-etcd.md).</summary>
public sealed class PatroniTests(ITestOutputHelper output)
{
    private const int Rows = 200;

    [SkippableFact]
    [Trait("Length", "long")]
    public async Task No_acknowledged_row_is_lost_when_leaders_are_killed()
    {
        Skip.IfNot(DatabasePrograms.AreInstalled, DatabasePrograms.SkipReason);
        await using var quorum = new RealCluster(3);
        await quorum.StartAsync();
        await using var databases = new DatabaseCluster(quorum.Endpoints);
        await databases.StartAsync();
        var first = await databases.LeaderAsync();
        await databases.WaitForReplicationAsync();
        Log($"{first.Name} leads PostgreSQL");

        await using var rows = new NumberedRows(databases);
        await rows.CreateTableAsync();
        using var stop = new CancellationTokenSource();
        var inserting = rows.InsertAsync(stop.Token);
        await WaitForProgressAsync(rows, databases);

        var quorumLeader = await quorum.LeaderAsync();
        await quorumLeader.KillAsync();
        Log($"killed {quorumLeader.Name}, the quorum's leader", rows);
        var nextQuorumLeader = await quorum.LeaderAsync();
        await WaitForProgressAsync(rows, databases);
        Log($"{nextQuorumLeader.Name} leads the quorum", rows);
        (await databases.LeaderAsync()).ShouldBe(first, "a new leader of the quorum does not change the leader of PostgreSQL");
        quorumLeader.Start();
        await databases.WaitForReplicationAsync();

        // Kill both leaders at once. The next leader of the quorum then expires the lease of PostgreSQL's leader.
        await Task.WhenAll(nextQuorumLeader.KillAsync(), first.KillAsync());
        Log($"killed {nextQuorumLeader.Name} and {first.Name}, both leaders", rows);
        var second = await databases.LeaderAsync(except: first);
        await WaitForProgressAsync(rows, databases);
        Log($"{second.Name} leads PostgreSQL", rows);
        await quorum.StartAsync();
        first.Start();
        await databases.WaitForReplicationAsync();
        Log($"{first.Name} replicates again");

        await stop.CancelAsync();
        await inserting;
        (await rows.FindLostAsync()).ShouldBeEmpty($"{rows}\n{databases}\n{quorum.Describe()}");
        Log("no row is lost", rows);
    }

    private static Task WaitForProgressAsync(NumberedRows rows, DatabaseCluster databases)
    {
        var before = rows.Acknowledged;
        return Poll.UntilAsync("rows are inserted", () => rows.Acknowledged >= before + Rows, () => $"{rows}\n{databases}");
    }

    private void Log(string what, NumberedRows? rows = null) =>
        output.WriteLine($"{DateTime.Now:HH:mm:ss.fff} {what}{(rows is null ? "" : $" ({rows.Acknowledged} rows acknowledged)")}");
}
