using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Releases;

/// <summary>Builds all samples of the last release against the current libraries, after applying the changelog's upgrade steps.</summary>
public sealed class ReleasedSamples : IAsyncLifetime
{
    /// <summary>The edits that the newest section of the changelog requires. No other edit may be needed.</summary>
    private static readonly (string File, string Old, string New)[] s_upgradeSteps = [];

    private static readonly DirectoryInfo s_testOutput = new(AppContext.BaseDirectory);

    private readonly string _prefix = $"sample-{Guid.NewGuid():n}";
    private string[] _names = [];

    private static string Configuration => s_testOutput.Parent!.Name;

    /// <summary>Returns the path of a sample's library, without the extension.</summary>
    public string GetProgram(string name) => Path.Combine(GetFolder(name), "bin", Configuration, s_testOutput.Name, name);

    public async Task InitializeAsync()
    {
        var release = Directory.CreateDirectory(GetFolder("release")).FullName;
        await Release.Last.ExtractAsync(release, "samples");
        var samples = Path.Combine(release, "samples");
        foreach (var step in s_upgradeSteps)
        {
            var file = Path.Combine(samples, step.File);
            var code = await File.ReadAllTextAsync(file);
            code.ShouldContain(step.Old, Case.Sensitive, $"{step.File} no longer needs this upgrade step, so delete the step.");
            await File.WriteAllTextAsync(file, code.Replace(step.Old, step.New, StringComparison.Ordinal));
        }

        _names = [.. new DirectoryInfo(samples).EnumerateDirectories().Select(folder => folder.Name)];
        foreach (var name in _names) Directory.Move(Path.Combine(samples, name), GetFolder(name));
        var solution = Path.Combine(release, "samples.slnx");
        var projects = _names.Select(name => $"<Project Path=\"{Path.Combine(GetFolder(name), name)}.csproj\" />");
        await File.WriteAllTextAsync(solution, $"<Solution>{string.Concat(projects)}</Solution>");

        // The libraries were built with the tests, in the same configuration.
        await using var build = CliProcess.StartProgram(
            "dotnet", "build", solution, "-c", Configuration, "--no-dependencies", "-nodeReuse:false", "-m:1", "-p:RunAnalyzers=false",
            "-p:ShouldUnsetParentConfigurationAndPlatform=false");
        (await build.WaitForExitAsync(TimeSpan.FromMinutes(10))).ShouldBe(0, build.ToString());
    }

    public Task DisposeAsync()
    {
        foreach (var folder in _names.Append("release").Select(GetFolder).Where(Directory.Exists))
            Directory.Delete(folder, recursive: true);
        return Task.CompletedTask;
    }

    /// <summary>The folders are as deep in the repository as those in <c>samples</c>, because the projects refer to ../../src.</summary>
    private string GetFolder(string name) => Path.Combine(Repository.Root, "artifacts", $"{_prefix}-{name}");
}
