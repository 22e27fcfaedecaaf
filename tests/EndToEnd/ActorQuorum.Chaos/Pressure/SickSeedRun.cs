using System.Diagnostics;
using ActorQuorum.Client;
using ActorQuorum.Proofs.SickMinorities;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>
/// The <see cref="DegradedMinorityRun"/> with real processes and default settings. Fourteen consecutive seeds give each trouble to the
/// leader and to a follower.
/// </summary>
internal sealed class SickSeedRun(ulong seed, string directory) : IDisposable
{
    private static readonly TimeSpan s_sickTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan s_warmTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_maxRound = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_maxStart = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    private readonly Trouble _trouble = (Trouble)(seed % (ulong)Enum.GetValues<Trouble>().Length);
    private readonly bool _hitsLeader = seed % 2 == 0;
    private readonly List<SickMachine> _machines = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = s_maxRound };
    private readonly Violations _violations = new();
    private string _outcome = "";

    public IReadOnlyList<string> Violations => _violations.Found;

    public string Summary => $"{_trouble} on {(_hitsLeader ? "the leader" : "a follower")}; {_outcome}";

    public async Task RunAsync(string program)
    {
        var settings = PressureCluster.WriteSettings(directory, "");
        foreach (var member in PressureCluster.Members) _machines.Add(new(member, directory, program));
        foreach (var machine in _machines) machine.Start(settings);
        if (!await AwaitReadyAsync("the cluster starts")) return;
        var sick = await ChooseAsync();
        var users = _machines.Where(machine => machine != sick).Select(machine => new QuorumClient(machine.Address)).ToList();
        var sickFor = new Stopwatch();
        var outages = Task.WhenAll(users.Select((client, number) => UseAsync(client, $"user-{number}", sickFor)));
        await Task.Delay(s_warmTime);
        sick.Begin(_trouble, leftBytes: 1L << (int)(20 + (seed % 5)));
        sickFor.Start();

        var outage = (await outages).Max();
        var isReady = await GetAsync(sick, "readyz") is not null;
        var state = sick.HasStopped ? "has stopped" : isReady ? "is ready" : "is not ready";
        _outcome = $"the last failed request was sent after {outage.TotalSeconds:0.0} s, and the member {state}";
        if (isReady && _trouble <= Trouble.HungDisk) _violations.Add("an unfit member withdraws", "it is still ready");

        sick.Cure();
        if (sick.HasStopped) sick.Start(settings);
        await AwaitReadyAsync("a cured member returns");
    }

    public void Dispose()
    {
        foreach (var machine in _machines) machine.Dispose();
        _http.Dispose();
        _violations.Dispose();
    }

    private async Task<SickMachine> ChooseAsync()
    {
        foreach (var machine in _machines)
            if ((await GetAsync(machine, "metrics"))?.Contains("\netcd_server_is_leader 1", StringComparison.Ordinal) == _hitsLeader)
                return machine;
        throw new SetupException("the cluster has lost its leader before the trouble");
    }

    /// <summary>Returns when the last failed round began, since the beginning of the trouble.</summary>
    private async Task<TimeSpan> UseAsync(QuorumClient client, string name, Stopwatch sickFor)
    {
        using var owned = client;
        var user = new AvailabilityProbeClient(name, client.Store, TimeProvider.System, valueBytes: 1000);
        await using var locks = user.CreateLocks();
        await using var held = await locks.AcquireAsync(name);
        var failedAt = TimeSpan.Zero;
        while (sickFor.Elapsed < s_sickTime && Violations.Count == 0)
        {
            await Task.Delay(s_pause);
            var startedAt = sickFor.Elapsed;
            if (await user.TryRoundAsync(s_maxRound) is not { } failure) continue;
            failedAt = startedAt;
            if (failedAt > DegradedMinorityRun.MaxOutage) _violations.Add("the healthy members serve", failure);
        }

        if (!held.IsHeld) _violations.Add("a holder keeps its lock", $"{name} has lost it");
        return failedAt;
    }

    private async Task<bool> AwaitReadyAsync(string rule)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < s_maxStart; await Task.Delay(s_pause))
            if (!(await Task.WhenAll(_machines.Select(machine => GetAsync(machine, "readyz")))).Contains(null))
                return true;
        _violations.Add(rule, $"a member is not ready after {s_maxStart.TotalSeconds} s");
        return false;
    }

    private async Task<string?> GetAsync(SickMachine machine, string page)
    {
        try
        {
            return await _http.GetStringAsync(new Uri($"http://{machine.Address}/{page}"));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return null;
        }
    }
}
