using System.Collections.Concurrent;
using System.Diagnostics;
using System.Formats.Tar;

namespace ActorQuorum.Tests.Support;

/// <summary>A released commit, taken from the repository's history.</summary>
/// <param name="Commit">The abbreviated id of the commit.</param>
/// <param name="Command">The name of its command-line program.</param>
/// <param name="Level">The highest feature level that it supports.</param>
internal sealed record Release(string Commit, string Command, int Level)
{
    /// <summary>The releases that are tested, oldest first. Each adds a build and a rolling upgrade to the long tests.</summary>
    public static readonly IReadOnlyList<Release> All =
    [
        new("7681660", "actorquorum", 1), new("88709988", "aq", 1), new("b7d8b595", "aq", 4), new("b5a50f0b", "aq", 5),
        new("6db67c99", "aq", 6), new("eb1324d5", "aq", 7), new("4e250e24", "aq", 8), new("035d1b92", "aq", 9),
        new("4b4404f9", "aq", 10), new("ec59cde1", "aq", 11), new("ed832f23", "aq", 11),
    ];

    private static readonly TimeSpan s_buildTimeout = TimeSpan.FromMinutes(15);
    private static readonly ConcurrentDictionary<string, Lazy<Task<string>>> s_builds = new();

    public static Release First => All[0];

    public static Release Last => All[^1];

    /// <summary>Writes the given files and directories of this release, or all of them, into <paramref name="folder"/>.</summary>
    public async Task ExtractAsync(string folder, params IEnumerable<string> paths)
    {
        var archive = Path.Combine(folder, "release.tar");
        await RunAsync(
            $"Commit {Commit} cannot be read. In a shallow clone, run: git fetch --unshallow.",
            "git", ["-C", Repository.Root, "archive", "--output", archive, Commit, .. paths]);
        await TarFile.ExtractToDirectoryAsync(archive, folder, overwriteFiles: true);
        File.Delete(archive);
    }

    /// <summary>Builds the command-line program of this release, and returns its library. The build is kept in <c>artifacts</c>.</summary>
    public Task<string> BuildAsync() => BuildOnceAsync("src/ActorQuorum.Cli", Command, Commit);

    /// <summary>Builds a sample with the libraries of this release, and returns its library.</summary>
    public Task<string> BuildSampleAsync(string name) => BuildOnceAsync($"samples/{name}", name, $"{Commit}-{name}");

    private static async Task RunAsync(string problem, string program, params string[] arguments)
    {
        using var process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        using var limit = new CancellationTokenSource(s_buildTimeout);
        await using var killer = limit.Token.Register(() => process.Kill(entireProcessTree: true));
        var output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        process.ExitCode.ShouldBe(0, $"{problem} {string.Concat(output)}");
    }

    private Task<string> BuildOnceAsync(string project, string program, string folder) =>
        s_builds.GetOrAdd(folder, _ => new(() => BuildIfMissingAsync(project, program, folder))).Value;

    private async Task<string> BuildIfMissingAsync(string project, string program, string folder)
    {
        var output = Path.Combine(Repository.Root, "artifacts", "releases", folder);
        var library = Path.Combine(output, $"{program}.dll");
        if (File.Exists(library)) return library;

        // Outside the repository, because today's build settings would apply to the old projects.
        var source = Directory.CreateTempSubdirectory("actorquorum-release-");
        try
        {
            await ExtractAsync(source.FullName);

            // A security advisory about one of its packages must not keep an old release from building. Only the
            // program is needed, so the build skips analyzers, documentation and symbols.
            var unfinished = $"{output}.{source.Name}";
            await RunAsync(
                $"Commit {Commit} cannot be built.",
                "dotnet", "build", Path.Combine(source.FullName, project), "-c", "Release", "-o", unfinished,
                "-nodeReuse:false", "-m:1", "-p:RunAnalyzers=false", "-p:NuGetAudit=false", "-p:TreatWarningsAsErrors=false",
                "-p:EnforceCodeStyleInBuild=false", "-p:GenerateDocumentationFile=false", "-p:ProduceReferenceAssembly=false",
                "-p:DebugType=none", "-p:DebugSymbols=false", "-p:EmbedAllSources=false", "-p:EmbedUntrackedSources=false");

            // Another process may have built it meanwhile.
            if (File.Exists(library)) Directory.Delete(unfinished, recursive: true);
            else Directory.Move(unfinished, output);
            return library;
        }
        finally
        {
            source.Delete(recursive: true);
        }
    }
}
