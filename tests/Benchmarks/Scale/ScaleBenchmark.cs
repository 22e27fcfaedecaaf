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
    private static readonly TimeSpan s_timeLimit = TimeSpan.FromSeconds(20);

    private static readonly ScaleCase[] s_cases =
    [
        .. KeyCases.All, .. WatchCases.All, .. LeaseCases.All, .. LockCases.All, .. UserCases.All, .. NeighborCases.All, .. CopyCases.All,
        .. ProcessorCases.All, .. JournalCases.All, .. CommandCases.All, .. PageCases.All,
    ];

    private readonly string _aq = Array.Find(options, IsAqOption)?["aq=".Length..] ?? ChildProcess.Aq;
    private readonly Regex _filter = new(Array.Find(options, option => !IsAqOption(option) && option != "no-etcd") ?? "");
    private bool _hasFailed;

    /// <summary>Returns the exit code, which is 1 if a case has failed on ActorQuorum.</summary>
    public async Task<int> RunAsync()
    {
        if (Environment.GetEnvironmentVariable(TieringVariable) != "0") return await RunWithoutTieringAsync();
        Report.Machine();
        Console.WriteLine("CPU time for each item in microseconds, at the usual size and at ten times that, and their ratio.");
        Console.WriteLine("The last columns divide etcd's elapsed time and etcd's CPU time at the large size by ActorQuorum's.");
        Report.Line($"{"case",-27}{"interface",-9}{"usual",7}{"server",18}{"ratio",7}{"caller",18}{"ratio",7}{"speed",8}{"CPU",8}");
        foreach (var scaleCase in s_cases) await RunAsync(scaleCase);
        return _hasFailed ? 1 : 0;
    }

    private static bool IsAqOption(string option) => option.StartsWith("aq=", StringComparison.Ordinal);

    private static string Format(double? number, string format) => number?.ToString(format, CultureInfo.InvariantCulture) ?? "-";

    private static string FormatGrowth(double? usual, double? large) =>
        $"{Format(usual, "0.00"),9}{Format(large, "0.00"),9}{Format(large / usual, "0.00"),7}";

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

    private async Task RunAsync(ScaleCase scaleCase)
    {
        // etcd cannot be embedded in .NET, so an embedded node is compared with the client on etcd.
        Dictionary<Via, Outcome> onEtcd = [];
        foreach (var via in Enum.GetValues<Via>().Where(via => BitOperations.IsPow2((int)via) && scaleCase.Interfaces.HasFlag(via)))
        {
            var viaName = via.ToString().ToLowerInvariant();
            if (!_filter.IsMatch($"{scaleCase.Name} {viaName}")) continue;
            var usual = await MeasureAsync(scaleCase, via, scaleCase.Size, isEtcd: false);
            var large = await MeasureAsync(scaleCase, via, scaleCase.Size * Factor, isEtcd: false);
            _hasFailed |= usual.Cost is null || large.Cost is null;

            var etcdVia = via == Via.Embedded ? Via.Client : via;
            if (scaleCase.RunsOnEtcd && !options.Contains("no-etcd") && !onEtcd.ContainsKey(etcdVia))
                onEtcd[etcdVia] = await MeasureAsync(scaleCase, etcdVia, scaleCase.Size * Factor, isEtcd: true);
            var etcd = onEtcd.GetValueOrDefault(etcdVia);
            Report.Line(
                $"{scaleCase.Name,-27}{viaName,-9}{scaleCase.Size,7}",
                $"{FormatGrowth(usual.Cost?.ServerCpu, large.Cost?.ServerCpu)}{FormatGrowth(usual.Cost?.CallerCpu, large.Cost?.CallerCpu)}",
                $"{Format(etcd?.Cost?.Elapsed / large.Cost?.Elapsed, "0.00"),8}",
                $"{Format(etcd?.Cost?.ServerCpu / large.Cost?.ServerCpu, "0.00"),8}{usual.Failure}{large.Failure}{etcd?.Failure}");
        }
    }

    private async Task<Outcome> MeasureAsync(ScaleCase scaleCase, Via via, int size, bool isEtcd)
    {
        await using var target = await Target.StartAsync(_aq, via, isEtcd);
        using var timeLimit = new CancellationTokenSource(s_timeLimit);
        try
        {
            await using (var warmUp = new Trial(target, via, Math.Max(1, scaleCase.Size / Factor), timeLimit.Token) { Requests = 100 })
                await scaleCase.RunAsync(warmUp).WaitAsync(timeLimit.Token);
            await using var trial = new Trial(target, via, size, timeLimit.Token) { Repeats = scaleCase.Size * Factor / size };
            await scaleCase.RunAsync(trial).WaitAsync(timeLimit.Token);
            return new(trial.Cost ?? throw new InvalidOperationException("the case has measured nothing"), Failure: null);
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            var reason = timeLimit.IsCancellationRequested ? $"over {s_timeLimit.TotalSeconds} s" : error.Message.ReplaceLineEndings(" ");
            return new(Cost: null, $"  {(isEtcd ? "etcd" : "FAILED")} at {size}: {reason}");
        }
    }

    private sealed record Outcome(ItemCost? Cost, string? Failure);
}
