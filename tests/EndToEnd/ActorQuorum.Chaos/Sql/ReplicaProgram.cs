using System.Text.Json;
using System.Threading.Channels;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Client;
using Npgsql;

namespace ActorQuorum.Chaos.Sql;

/// <summary>
/// The process of one replica in <see cref="SqlRun"/>. It deposits into its own accounts, and between two deposits it executes the commands
/// on its standard input.
/// </summary>
internal sealed class ReplicaProgram(TotalsHost host, string[] accounts)
{
    /// <summary>Begins the line with a command's result, which distinguishes it from the log.</summary>
    public const string ResultPrefix = "result: ";

    public const int Workers = 6;

    private const int AccountCount = 12;

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    private bool _isDepositing = true;

    public static async Task RunAsync(string name, string endpoint, string connectionString)
    {
        using var client = new QuorumClient(endpoint);
        await using var database = NpgsqlDataSource.Create($"{connectionString};Application Name={name}");
        await using var host = new TotalsHost(client.Store, database) { Workers = Workers, Handler = HandleAsync };
        await host.StartAsync();
        await new ReplicaProgram(host, [.. Enumerable.Range(0, AccountCount).Select(number => $"{name}-{number}")]).RunAsync();
    }

    /// <summary>Keeps the transaction open for a moment, so that many faults hit an open transaction.</summary>
    private static async Task HandleAsync(ProjectionBatch batch)
    {
        await TotalsTable.HandleAsync(batch);
        if (!batch.IsReplay) await Task.Delay(s_pause);
    }

    private static int PickAmount() => Random.Shared.Next(1, 1000);

    private async Task RunAsync()
    {
        var commands = Channel.CreateUnbounded<string>();
        new Thread(ReadCommands) { IsBackground = true }.Start();
        for (; !commands.Reader.Completion.IsCompleted; await Task.Delay(s_pause))
        {
            if (commands.Reader.TryRead(out var command)) Console.WriteLine(ResultPrefix + await ExecuteAsync(command));
            else if (_isDepositing) await TryDepositAsync(PickAccount());
        }

        void ReadCommands()
        {
            while (Console.ReadLine() is { } line) commands.Writer.TryWrite(line);
            commands.Writer.Complete();
        }
    }

    private async Task<string> ExecuteAsync(string command)
    {
        switch (command)
        {
            case "audit":
                return JsonSerializer.Serialize(await AuditAsync());
            case "deposit":
                _isDepositing = true;
                return "";
            case "erase":
                var account = PickAccount();
                return $"{account}, with {(await host.EraseAsync(account)).Events} events";
            case "health":
                var health = await host.CheckHealthAsync();
                return $"{health.Status}: {health.Description?.ReplaceLineEndings(" ")}";
            default:
                throw new ArgumentException($"There is no command '{command}'.", nameof(command));
        }
    }

    /// <summary>Ends the deposits with one for each account, and returns the actors' balances once the projection has caught up.</summary>
    private async Task<Dictionary<string, long>> AuditAsync()
    {
        _isDepositing = false;
        Dictionary<string, long> balances = [];
        foreach (var account in accounts) balances[account] = await host.DepositAsync(account, PickAmount());
        await host.WaitForProjectionAsync(accounts);
        return balances;
    }

    private async Task TryDepositAsync(string account)
    {
        try
        {
            await host.DepositAsync(account, PickAmount());
        }
        catch (IOException stopped)
        {
            // A pause of this process can make a write time out.
            Console.WriteLine(stopped.Message);
        }
    }

    private string PickAccount() => accounts[Random.Shared.Next(accounts.Length)];
}
