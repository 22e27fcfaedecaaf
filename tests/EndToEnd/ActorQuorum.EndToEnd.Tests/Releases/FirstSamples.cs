using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Releases;

/// <summary>Builds the unchanged samples of the first release against today's libraries, with today's build settings.</summary>
public sealed class FirstSamples : IAsyncLifetime
{
    private static readonly string[] s_names = ["LeaderOnlyWorker", "ReplicatedCounter", "TenLines", "ThreeNodesInOneProcess"];
    private static readonly DirectoryInfo s_testOutput = new(AppContext.BaseDirectory);

    private readonly string _prefix = $"sample-{Guid.NewGuid():n}";

    public string BuildOutput { get; private set; } = "";

    private static string Configuration => s_testOutput.Parent!.Name;

    /// <summary>Returns the path of a sample's library, without the extension.</summary>
    public string GetProgram(string name) => Path.Combine(GetFolder(name), "bin", Configuration, s_testOutput.Name, name);

    public async Task InitializeAsync()
    {
        var release = Directory.CreateDirectory(GetFolder("release")).FullName;
        await Release.Last.ExtractAsync(release, "samples");
        foreach (var name in s_names) Directory.Move(Path.Combine(release, "samples", name), GetFolder(name));
        var solution = Path.Combine(release, "samples.slnx");
        var projects = s_names.Select(name => $"<Project Path=\"{Path.Combine(GetFolder(name), name)}.csproj\" />");
        await File.WriteAllTextAsync(solution, $"<Solution>{string.Concat(projects)}</Solution>");

        // The libraries were built with the tests, in the same configuration.
        await using var build = CliProcess.StartProgram(
            "dotnet", "build", solution, "-c", Configuration, "--no-dependencies", "-nodeReuse:false", "-m:1",
            "-p:ShouldUnsetParentConfigurationAndPlatform=false");
        (await build.WaitForExitAsync(TimeSpan.FromMinutes(10))).ShouldBe(0, build.ToString());
        BuildOutput = build.Output;
    }

    public Task DisposeAsync()
    {
        foreach (var folder in s_names.Append("release").Select(GetFolder).Where(Directory.Exists))
            Directory.Delete(folder, recursive: true);
        return Task.CompletedTask;
    }

    /// <summary>The folders are as deep in the repository as those in <c>samples</c>, because the projects refer to ../../src.</summary>
    private string GetFolder(string name) => Path.Combine(Repository.Root, "artifacts", $"{_prefix}-{name}");
}
