using System.Diagnostics;
using System.Text.RegularExpressions;
using ActorQuorum.Chaos.Pressure;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>Runs the default suite under Wine, and accepts only the failures that are listed as Wine's own.</summary>
/// <param name="directory">Gets the results.</param>
/// <param name="runner">The folder of the built <c>tests/EndToEnd/WineRunner</c>.</param>
/// <param name="causesFile">Each line is a cause, a tab, and a pattern for the test's name and its error.</param>
internal sealed class WineSuite(string directory, string runner, string causesFile)
{
    private const string RunnerName = "WineRunner";
    private const int MaxStarts = 100;
    private const int DetailChars = 600;

    private static readonly TimeSpan s_maxSilence = TimeSpan.FromMinutes(3);

    /// <exception cref="BrokenPromiseException">A test fails for another reason.</exception>
    public async Task RunAsync(IEnumerable<string> assemblies)
    {
        SmallDisk.Run("sh", "-c", "wineserver -k; wineserver -w");
        File.Copy(Path.Combine(runner, $"{RunnerName}.exe"), Path.Combine(runner, "dotnet.exe"), overwrite: true);
        Environment.SetEnvironmentVariable("WINEPATH", $"Z:{runner}");
        Environment.SetEnvironmentVariable("DOTNET_HOST_PATH", null);
        List<string[]> results = [];
        foreach (var assembly in assemblies) results.AddRange(await RunAsync(Path.GetFullPath(assembly)));
        var causes = File.ReadLines(causesFile).Where(line => line is not ("" or ['#', ..])).Select(line => line.Split('\t')).ToList();
        var outcomes = results.Where(fields => fields is ["passed" or "skipped" or "failed", _, _])
            .DistinctBy(fields => (fields[0], fields[1]))
            .ToLookup(fields => fields[0], fields => $"{fields[1]}: {fields[2]}");
        var failures = outcomes["failed"].ToLookup(failure => causes.Find(cause => Regex.IsMatch(failure, cause[1]))?[0]);
        foreach (var cause in failures.Where(cause => cause.Key is not null)) Console.WriteLine($"{cause.Count()} fail: {cause.Key}");
        foreach (var failure in failures[null]) Console.WriteLine($"FAILED: {failure[..Math.Min(failure.Length, DetailChars)]}");
        Console.WriteLine(
            $"tests: {outcomes["passed"].Count()} passed; {outcomes["skipped"].Count()} skipped; "
            + $"{outcomes["failed"].Count() - failures[null].Count()} fail because of Wine");
        if (failures[null].Any() || !outcomes["passed"].Any())
            throw new BrokenPromiseException($"{failures[null].Count()} tests fail for no known reason. {directory} has all results.");
    }

    /// <summary>
    /// Each start has its own Wine server, in a process namespace that ends with it, because a dying server freezes the runner and a
    /// crashed runner can leave nodes behind.
    /// </summary>
    private static async Task RunUntilSilentAsync(string folder, string name, string results)
    {
        var launcher = new Launcher(folder, "unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c", "wine \"$@\"; exit", "sh");
        using var process = launcher.Start([$"{RunnerName}.exe", name, $"Z:{results}"], _ => { });
        process.CloseInput();
        var silence = Stopwatch.StartNew();
        var seenAt = File.GetLastWriteTimeUtc(results);
        while (!process.HasExited && silence.Elapsed < s_maxSilence)
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
            var writtenAt = File.GetLastWriteTimeUtc(results);
            if (writtenAt != seenAt) silence.Restart();
            seenAt = writtenAt;
        }
    }

    /// <summary>The runner takes the place of the test project's own program, so it gets the same dependencies and settings.</summary>
    private async Task<IEnumerable<string[]>> RunAsync(string assembly)
    {
        var (folder, name) = (Path.GetDirectoryName(assembly)!, Path.GetFileNameWithoutExtension(assembly));
        foreach (var extension in (string[])[".exe", ".dll"])
            File.Copy(Path.Combine(runner, RunnerName + extension), Path.Combine(folder, RunnerName + extension), overwrite: true);
        foreach (var extension in (string[])[".deps.json", ".runtimeconfig.json"])
            File.Copy(Path.Combine(folder, name + extension), Path.Combine(folder, RunnerName + extension), overwrite: true);
        var results = Path.Combine(directory, $"{name}.txt");
        for (var start = 0; start < MaxStarts; start++)
        {
            await RunUntilSilentAsync(folder, name, results);

            // After a crash, Wine's exit code can be 0.
            var lines = File.Exists(results) ? File.ReadLines(results).Select(line => line.Split('\t')).ToList() : [];
            if (lines.Exists(fields => fields[0] == "done")) return lines;
        }

        throw new BrokenPromiseException($"{name} has not ended after {MaxStarts} starts");
    }
}
