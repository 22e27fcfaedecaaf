using System.Diagnostics;
using System.Globalization;
using System.Numerics;
using System.Text.RegularExpressions;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Benchmarks.Scale.Cases;

namespace ActorQuorum.Benchmarks.Scale;

/// <summary>
/// Finds costs that grow faster than the work. It runs each <see cref="ScaleCase"/> through each of its interfaces, at the usual size and
/// at ten times that, and then at the large size on etcd. Each run gets a new node, which a tiny run of the same case warms up.
/// </summary>
internal sealed class ScaleBenchmark(string[] options)
{
    private const int Factor = 10;
    private const string TieringVariable = "DOTNET_TieredCompilation";
    private static readonly TimeSpan s_timeLimit = TimeSpan.FromSeconds(15);

    private static readonly ScaleCase[] s_cases =
    [
        .. KeyCases.All, .. WatchCases.All, .. LeaseCases.All, .. LockCases.All, .. UserCases.All, .. NeighborCases.All, .. CopyCases.All,
        .. ProcessorCases.All, .. JournalCases.All, .. CommandCases.All, .. PageCases.All, .. JournalPageCases.All, .. ElectionCases.All,
        .. DeploymentCases.All,
    ];

    /// <summary>etcd cannot be embedded in .NET, so an embedded node's row reuses the results of the client on etcd.</summary>
    private readonly Dictionary<(ScaleCase Case, Via Via, int Round), Outcome> _onEtcd = [];
    private bool _hasFailed;

    private string Aq => GetOption("aq=") ?? ChildProcess.Aq;

    private int Rounds => int.Parse(GetOption("rounds=") ?? "1", CultureInfo.InvariantCulture);

    /// <summary>Multiplies the usual sizes, to tell a cost that keeps growing from one that rises once at some threshold.</summary>
    private int Times => int.Parse(GetOption("times=") ?? "1", CultureInfo.InvariantCulture);

    /// <summary>Returns the exit code, which is 1 if a case has failed on ActorQuorum.</summary>
    public async Task<int> RunAsync()
    {
        if (Environment.GetEnvironmentVariable(TieringVariable) != "0") return await RunWithoutTieringAsync();
        Report.Machine();
        Console.WriteLine("CPU time for each item in microseconds, at the usual size and at ten times that, and their ratio.");
        Console.WriteLine("The last columns divide etcd's elapsed time and etcd's CPU time at the large size by ActorQuorum's.");
        Report.Line($"{"case",-27}{"interface",-9}{"usual",7}{"server",18}{"ratio",7}{"caller",18}{"ratio",7}{"speed",8}{"CPU",8}");
        var filter = new Regex(GetOption("only=") ?? "");
        foreach (var scaleCase in s_cases)
        {
            foreach (var via in Enum.GetValues<Via>().Where(via => BitOperations.IsPow2((int)via) && scaleCase.Interfaces.HasFlag(via)))
                if (filter.IsMatch($"{scaleCase.Name} {GetName(via)}"))
                    await PrintRowAsync(scaleCase with { Size = scaleCase.Size * Times }, via);
        }

        return _hasFailed ? 1 : 0;
    }

    private static string GetName(Via via) => via.ToString().ToLowerInvariant();

    private static async Task<Outcome> MeasureAsync(ScaleCase scaleCase, Target target, int size)
    {
        using var timeLimit = new CancellationTokenSource(s_timeLimit);
        try
        {
            var tinySize = Math.Max(1, scaleCase.Size / Factor);
            await using (var warmUp = new Trial(target, tinySize, timeLimit.Token) { IsWarmUp = true })
                await scaleCase.RunAsync(warmUp).WaitAsync(timeLimit.Token);
            await using var trial = new Trial(target, size, timeLimit.Token);
            await scaleCase.RunAsync(trial).WaitAsync(timeLimit.Token);
            return new(trial.Cost ?? throw new InvalidOperationException("the case has measured nothing"), Failure: null);
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            var reason = timeLimit.IsCancellationRequested ? $"over {s_timeLimit.TotalSeconds} s" : error.Message.ReplaceLineEndings(" ");
            return new(Cost: null, $"  {target.Name} has failed at {size}: {reason}");
        }
    }

    private string? GetOption(string prefix) =>
        Array.Find(options, option => option.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..];

    /// <summary>
    /// Tiered compilation would make the large size look cheap, because the usual size runs first, on code that is not optimized yet.
    /// </summary>
    private async Task<int> RunWithoutTieringAsync()
    {
        var start = new ProcessStartInfo("dotnet", [typeof(ScaleBenchmark).Assembly.Location, "scale", .. options]);
        start.Environment[TieringVariable] = "0";
        using var process = Process.Start(start)!;
        await process.WaitForExitAsync();
        return process.ExitCode;
    }

    private async Task PrintRowAsync(ScaleCase scaleCase, Via via)
    {
        List<Round> rounds = [];
        while (rounds.Count < Rounds) rounds.Add(await MeasureRoundAsync(scaleCase, via, rounds.Count));
        _hasFailed |= rounds.Exists(round => round.Usual.Cost is null || round.Large.Cost is null);
        var failures = rounds.SelectMany(round => (string?[])[round.Usual.Failure, round.Large.Failure, round.Etcd?.Failure]).Distinct();
        Report.Line(
            $"{scaleCase.Name,-27}{GetName(via),-9}{scaleCase.Size,7}{FormatGrowth(cost => cost?.ServerCpu)}",
            $"{FormatGrowth(cost => cost?.CallerCpu)}{FormatLead(cost => cost?.Elapsed)}{FormatLead(cost => cost?.ServerCpu)}",
            $"{string.Concat(failures)}");

        string FormatGrowth(Func<ItemCost?, double?> get) =>
            $"{Format(round => get(round.Usual.Cost)),9}{Format(round => get(round.Large.Cost)),9}"
            + $"{Format(round => get(round.Large.Cost) / get(round.Usual.Cost)),7}";

        string FormatLead(Func<ItemCost?, double?> get) => $"{Format(round => get(round.Etcd?.Cost) / get(round.Large.Cost)),8}";

        string Format(Func<Round, double?> get) => rounds.Select(get).OfType<double>().ToList() is [_, ..] values
            ? Report.Median(values).ToString("0.00", CultureInfo.InvariantCulture)
            : "-";
    }

    private async Task<Round> MeasureRoundAsync(ScaleCase scaleCase, Via via, int round)
    {
        var etcdRun = (scaleCase, Via: via == Via.Embedded ? Via.Client : via, round);
        await using var etcd = scaleCase.RunsOnEtcd && !options.Contains("no-etcd") && !_onEtcd.ContainsKey(etcdRun)
            ? new Target(Aq, etcdRun.Via, new EtcdProcesses(scaleCase.Nodes, scaleCase.UsesTls))
            : null;
        await using var large = CreateTarget(scaleCase, via, portOffset: 20);
        await using var usual = CreateTarget(scaleCase, via, portOffset: 0);

        // A start mostly waits for the election, so the nodes start together.
        await Task.WhenAll(usual.StartAsync(), large.StartAsync(), etcd?.StartAsync() ?? Task.CompletedTask);
        var atUsualSize = await MeasureAsync(scaleCase, usual, scaleCase.Size);
        var atLargeSize = await MeasureAsync(scaleCase, large, scaleCase.Size * Factor);
        if (etcd is not null) _onEtcd[etcdRun] = await MeasureAsync(scaleCase, etcd, scaleCase.Size * Factor);
        return new(atUsualSize, atLargeSize, _onEtcd.GetValueOrDefault(etcdRun));
    }

    private Target CreateTarget(ScaleCase scaleCase, Via via, int portOffset) => new(
        Aq, via, via == Via.Embedded ? null : new QuorumProcesses("", scaleCase.Nodes, portOffset, scaleCase.UsesTls) { Program = Aq });

    private sealed record Outcome(ItemCost? Cost, string? Failure);

    private sealed record Round(Outcome Usual, Outcome Large, Outcome? Etcd);
}
