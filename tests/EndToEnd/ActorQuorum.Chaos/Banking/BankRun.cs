using ActorQuorum.Chaos.Driver;
using ActorQuorum.Chaos.Faults;
using ActorQuorum.Chaos.Histories;

namespace ActorQuorum.Chaos.Banking;

/// <summary>Injects faults into samples/Bank while money is moving, and then checks every balance (docs/internals/soak-tests.md).</summary>
internal sealed class BankRun(BankProcesses bank, BankClient client, Random random)
{
    private const double LimitSeconds = 300;
    private const double LongPauseSeconds = 16;
    private const int TransfersBetweenFaults = 20;
    private const int BurstSize = 120;

    private static readonly TimeSpan s_burstLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly Link[] s_links = [new(1, 2), new(1, 3), new(2, 3)];

    private readonly Ledger _ledger = new();
    private readonly BankViews _views = new();
    private readonly Dictionary<MemberProcess, BankView> _latestViews = [];
    private Task[] _customers = [];
    private MemberProcess? _paused;

    public static async Task<int> RunAsync(string directory, string program, int seed, int faults, string? aq)
    {
        using var bank = new BankProcesses(directory, program, aq);
        using var client = new BankClient();
        await bank.StartNetworkAsync();
        try
        {
            await new BankRun(bank, client, new(seed)).RunAsync(faults);
            return 0;
        }
        catch (Exception error) when (error is TimeoutException or InvalidDataException)
        {
            Console.WriteLine($"violation: {error.Message}");
            return 1;
        }
    }

    private async Task RunAsync(int faults)
    {
        var customers = new Customers(client, _ledger);
        _customers = customers.Start(random);
        await RecoverAsync();
        var kinds = Enum.GetValues<BankFault>();
        var growth = bank.JournalNodes is null ? null : new BankGrowth(client, random);
        if (growth is not null) kinds = BankGrowth.Faults;
        for (var i = 0; i < faults; i++)
        {
            await StartBurstAsync(customers, $"burst{i}");

            // The first round hits the oldest process, because the oldest member runs the shard coordinator.
            var victim = bank.Running[i < kinds.Length ? 0 : random.Next(bank.Running.Count)];
            var (kind, start) = (kinds[i % kinds.Length], Journal.Now);
            Console.WriteLine($"{DateTime.Now:HH:mm:ss} fault {i + 1}: {kind}, at {victim.Name}");
            if (growth is not null) await growth.BeginNextAsync(victim.Member);
            await InjectAsync(kind, victim);
            var healed = Journal.Now;
            await RecoverAsync();
            if (growth is not null) await WaitAsync(growth.FinishAsync);
            Console.WriteLine($"  lasted {healed - start:F0} s, and the bank was whole {Journal.Now - healed:F0} s later");
        }

        customers.Stop();
        await WaitAsync(() => _customers.All(customer => customer.IsCompletedSuccessfully) ? null : "a transfer has no answer");
        var (accounts, sum) = await AuditAsync();
        Console.WriteLine($"""
            faults: {faults}
            process starts: {bank.Starts}
            clusters, one after another: {_views.Clusters}, in {_views.Count} views
            transfers accepted: {_ledger.Count(isAccepted: true)}
            transfers refused: {_ledger.Count(isAccepted: false)}
            requests without an answer: {customers.Unanswered}
            answered transfers sent again: {customers.Repeated}
            accounts with the expected balance: {accounts}
            money gained or lost: {sum - (accounts * Ledger.OpeningBalance)}
            """);
        if (growth is not null) Console.WriteLine($"journal: {growth.Slices}\ninterrupted additions: {growth.Interruptions}");
    }

    /// <summary>Returns in the middle of a burst, so that the fault interrupts transfers in each of their steps.</summary>
    private async Task StartBurstAsync(Customers customers, string name)
    {
        var burst = customers.StartBurst(name, BurstSize, random);
        _customers = [.. _customers, .. burst];
        await WaitForHalfAsync().WaitAsync(s_burstLimit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task WaitForHalfAsync() => _ = await Task.WhenEach(burst).ElementAtAsync(BurstSize / 2);
    }

    private async Task InjectAsync(BankFault kind, MemberProcess victim)
    {
        Link[] cuts = [.. s_links.Where(link => link.Low == victim.Member || link.High == victim.Member)];
        switch (kind)
        {
            case BankFault.Kill:
                bank.KillMachine(victim);
                break;
            case BankFault.KillAll:
                foreach (var process in bank.Running.ToList()) bank.KillMachine(process);
                break;
            case BankFault.Pause or BankFault.LongPause:
                await PauseAsync(victim, kind == BankFault.LongPause ? LongPauseSeconds : 0);
                break;
            case BankFault.QuorumOutage:
                await PartitionAsync([], s_links, restarts: bank.Running.Count);
                break;
            default:
                await PartitionAsync(kind == BankFault.QuorumPartition ? [] : cuts, kind == BankFault.ClusterPartition ? [] : cuts, 1);
                break;
        }
    }

    /// <summary>A removed process must exit by itself. Its view is not checked, because it may act briefly after waking.</summary>
    private async Task PauseAsync(MemberProcess victim, double minSeconds)
    {
        var (id, end) = (_latestViews[victim].Self, Journal.Now + minSeconds);
        (_paused = victim).Pause();
        await WaitAsync(() => _latestViews.Values.Any(view => view.IsUp && !view.Members.ContainsKey(id)) ? null : $"{id} is not removed");
        await WaitAsync(() => Journal.Now < end ? "the pause has not ended" : null);
        if (bank.Running.Contains(victim)) victim.Resume();
        await WaitAsync(() => bank.Running.Contains(victim) ? $"{victim.Name} was removed, but is still running" : null);
    }

    private async Task PartitionAsync(Link[] clusterCuts, Link[] quorumCuts, int restarts)
    {
        MemberProcess[] before = [.. bank.Running];
        await bank.Network.CutAsync(clusterCuts, quorumCuts);
        await WaitAsync(() => _latestViews.Keys.Except(before).Count() >= restarts ? null : $"fewer than {restarts} processes restarted");

        // A restarted process gets a few more rounds in which it could found a second cluster.
        var views = _views.Count + (5 * bank.Running.Count);
        await WaitAsync(() => _views.Count >= views ? null : "the processes do not answer");
        await bank.Network.CutAsync([], []);
    }

    private Task RecoverAsync()
    {
        int? accepted = null;
        return WaitAsync(() =>
        {
            BankView[] views = [.. _latestViews.Values];
            if (views.Length < BankProcesses.Members.Count) return $"only {views.Length} processes answer";
            if (Array.Find(views, view => !IsWhole(view, views)) is { } partial) return partial.ToString();
            accepted ??= _ledger.Count(isAccepted: true);
            return _ledger.Count(isAccepted: true) < accepted + TransfersBetweenFaults ? "no transfer is accepted" : null;
        });

        static bool IsWhole(BankView view, BankView[] all) => view.Unreachable == 0 && view.Members.Count == all.Length
            && all.All(other => view.Members.GetValueOrDefault(other.Self) == "Up");
    }

    /// <summary>Reads the guests last, because a request would restart a guest that sharding has forgotten.</summary>
    private async Task<(int Accounts, long Sum)> AuditAsync()
    {
        var (expected, sum) = (_ledger.GetBalances(), 0L);
        foreach (var accounts in expected.GroupBy(account => account.Key.StartsWith(Customers.GuestPrefix, StringComparison.Ordinal))
            .OrderBy(group => group.Key))
        {
            await WaitAsync(async () =>
            {
                var (member, total) = (bank.Running[random.Next(bank.Running.Count)].Member, 0L);
                foreach (var (account, balance) in accounts)
                {
                    var actual = await client.GetBalanceAsync(member, account);
                    if (actual != balance) return $"{account} should have {balance}, but has {(object?)actual ?? "no answer"}";
                    total += actual.Value;
                }

                sum += total;
                return null;
            });
        }

        return (expected.Count, sum);
    }

    private Task WaitAsync(Func<string?> findObstacle) => WaitAsync(() => Task.FromResult(findObstacle()));

    private async Task WaitAsync(Func<Task<string?>> findObstacle)
    {
        var deadline = Journal.Now + LimitSeconds;
        while (true)
        {
            await ObserveAsync();
            if (await findObstacle() is not { } obstacle) return;
            if (Journal.Now > deadline) throw new TimeoutException($"after {LimitSeconds} s, {obstacle}");
            await Task.Delay(s_pollInterval);
        }
    }

    /// <summary>Reads the views one after another, so that their order is known without a clock.</summary>
    private async Task ObserveAsync()
    {
        if (Array.Find(_customers, customer => customer.IsFaulted) is { } failed) await failed;
        bank.StartMissing();
        _latestViews.Clear();
        foreach (var process in bank.Running.Where(process => process != _paused))
        {
            if (await client.GetViewAsync(process.Member) is not { } view) continue;
            _latestViews[process] = view;
            _views.Add(view);
        }
    }
}
