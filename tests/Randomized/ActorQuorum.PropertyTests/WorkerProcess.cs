using ActorQuorum.Scheduling;
using System.Diagnostics;
using System.Globalization;

namespace ActorQuorum.PropertyTests;

/// <param name="Failure">The start of the error, or null if the test passed.</param>
/// <param name="Touched">The mutations that would have made a difference.</param>
/// <param name="Duration">The wall-clock time of the run.</param>
internal sealed record RunResult(string? Failure, int[] Touched, TimeSpan Duration);

/// <summary>Runs randomized tests in a child process for mutation testing, because mutated code can loop forever or crash.</summary>
internal sealed class WorkerProcess(string program) : IDisposable
{
    public const int MaxMutations = 1000;

    private const string Mark = "result\t";

    private Process? _process;

    /// <summary>The child process's main loop. Each input line has the numbers of the mutations to enable, and a test's name.</summary>
    public static bool Serve()
    {
        var switches = new int[1 + MaxMutations];
        AppContext.SetData(Mutation.Switches, switches);
        var searches = SeededRun.Standard;
        while (Console.ReadLine()?.Split(' ', 2) is [var mutations, var name])
        {
            Array.Clear(switches);
            foreach (var number in mutations.Split(',', StringSplitOptions.RemoveEmptyEntries))
                switches[int.Parse(number, CultureInfo.InvariantCulture)] = -1;
            var error = Record.Exception(searches.First(search => search.Name == name).Run);
            var text = error is null ? "" : $"{error.GetType().Name}: {error.Message.ReplaceLineEndings(" ")}";
            var touched = string.Join(' ', switches.Where(number => number > 0));
            Console.WriteLine($"{Mark}{touched}\t{text[..Math.Min(text.Length, 160)]}");
        }

        return true;
    }

    public async Task<RunResult> RunAsync(int[] mutations, SeededRun search, TimeSpan limit)
    {
        _process ??= Process.Start(new ProcessStartInfo("dotnet", [program, "serve"])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true,
            Environment = { ["DOTNET_GCHeapHardLimit"] = "0x100000000", ["DOTNET_GCgen0size"] = "0x8000000" },
        })!;
        var clock = Stopwatch.StartNew();
        await _process.StandardInput.WriteLineAsync($"{string.Join(',', mutations)} {search.Name}");
        var reading = ReadAsync(_process);
        if (await reading.EndsWithinAsync(limit) && (await reading)?.Split('\t', 3) is [_, var touched, var failure])
        {
            var numbers = Array.ConvertAll(touched.Split(' ', StringSplitOptions.RemoveEmptyEntries), int.Parse);
            return new(failure.Length == 0 ? null : failure, numbers, clock.Elapsed);
        }

        var end = reading.IsCompleted ? "its process has ended" : "it does not end";
        Dispose();
        return new(end, [], clock.Elapsed);
    }

    public void Dispose()
    {
        _process?.Kill();
        _process?.Dispose();
        _process = null;
    }

    private static async Task<string?> ReadAsync(Process process)
    {
        while (await process.StandardOutput.ReadLineAsync() is { } line)
            if (line.StartsWith(Mark, StringComparison.Ordinal))
                return line;
        return null;
    }
}
